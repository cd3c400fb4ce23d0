import type { BlockedKey } from '@naru/client';
import type { ApiRequest } from '../api-route.ts';
import type { BlockedKeysView, BlockedKeyView } from '../api-types.ts';
import { decode } from '../formats/decode.ts';
import { contentOf } from '../records/content.ts';

const keysMax = 10;
const keyBytesMax = 200;
/** A silent leader delays the response by half of this. */
const timeoutMs = 10_000;

export async function blockedKeys({ user, access: { admin }, query }: ApiRequest): Promise<BlockedKeysView> {
  const includeRecords = (topic: string): boolean => user.may('read', 'topic', topic);
  const found = await admin.listBlockedKeys(query.needed('id'), { limit: keysMax, includeRecords, timeoutMs });
  return {
    keys: found.keys.map((one) => viewOf(one, includeRecords(one.topic))),
    waiting: found.waiting,
    isOrdered: found.isOrdered ?? null,
    gaps: found.gaps.map(({ reason, message }) => ({ reason, message })),
  };
}

function viewOf(
  { topic, partition, key, waiting, isLowerBound, job, recordError }: BlockedKey,
  mayRead: boolean,
): BlockedKeyView {
  const { offset, state, deliveryCount, memberId = null, nextAttemptAt = null, record } = job;
  const bytes = key && Buffer.from(key);
  const problem = mayRead
    ? (recordError?.message ?? 'its records are gone or cannot be decoded')
    : 'needs Read on the topic';
  return {
    topic,
    partition,
    offset: Number(offset),
    waiting,
    isLowerBound,
    state,
    deliveryCount,
    memberId,
    nextAttemptMs: nextAttemptAt,
    timestampMs: record && record.timestamp >= 0 ? record.timestamp : null,
    ...(bytes ? { key: contentOf(bytes, decode(bytes, 'auto', false), 'auto', keyBytesMax) } : { keyProblem: problem }),
  };
}
