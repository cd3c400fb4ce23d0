import { isUtf8 } from 'node:buffer';
import type { Admin, BlockedKey, BlockedKeyList, KafkaError } from '@naru/client';
import { timeoutOf } from '../consumer-groups/flags.ts';
import { remark, UsageError, wholeNumber } from '../flags.ts';
import { printable, tableLines } from '../table.ts';
import type { Values } from './flags.ts';

const keysMax = 100;
const shownBytesMax = 64;
const header = [
  'TOPIC',
  'PARTITION',
  'WAITING',
  'OFFSET',
  'STATE',
  'DELIVERIES',
  'AGE',
  'MEMBER',
  'NEXT-ATTEMPT',
  'KEY',
];

export function keysLimitOf({ keys }: Values): number | undefined {
  const limit = keys ? wholeNumber('keys', keys, 1) : undefined;
  if ((limit ?? 0) > keysMax) throw new UsageError(`--keys shows at most ${keysMax} keys`);
  return limit;
}

/** Prints the keys that hold up the most jobs. Returns the errors. */
export async function printKeys(admin: Admin, groupId: string, values: Values): Promise<string[]> {
  const options = { limit: keysLimitOf(values), includeRecords: true, timeoutMs: timeoutOf(values) };
  const list = await admin.listBlockedKeys(groupId, options);
  process.stdout.write(`\n${keyLines(groupId, list, Date.now()).join('\n')}\n`);
  for (const { reason, message } of list.gaps) if (reason !== 'error') remark(message);
  const [first] = list.keys;
  if (first !== undefined) {
    const place = `--topic ${first.topic} --partition ${first.partition} --offset ${first.job.offset}`;
    remark(`To read the first blocking job, run kafka-console-consumer.sh with ${place} --max-messages 1`);
  }
  const unread = new Map(list.keys.map(({ topic, recordError }) => [topic, recordError]));
  return [
    ...list.gaps.flatMap(({ error, message }) => (error ? message : [])),
    ...[...unread].flatMap(([topic, error]: [string, KafkaError | undefined]) =>
      error ? `The keys of ${topic} cannot be shown: ${error.message}` : [],
    ),
  ];
}

export function keyLines(groupId: string, { keys, waiting, isOrdered, gaps }: BlockedKeyList, nowMs: number): string[] {
  const group = `share group '${printable(groupId)}'`;
  if (isOrdered === false) return [`The ${group} does not order its jobs by key.`];
  if (keys.length === 0)
    return [`No job of the ${group} ${gaps.length > 0 ? 'is known to wait' : 'waits'} for its key.`];
  const total = `${gaps.length > 0 ? 'at least ' : ''}${waiting}`;
  const table = tableLines([header, ...keys.map((key) => rowOf(key, nowMs))], '  ');
  return [`Jobs of the ${group} that wait for their keys: ${total}`, '', ...table.map((line) => line.trimEnd())];
}

function rowOf({ topic, partition, key, waiting, isLowerBound, job }: BlockedKey, nowMs: number): string[] {
  const { offset, state, deliveryCount, memberId, nextAttemptAt, record } = job;
  return [
    topic,
    `${partition}`,
    `${waiting}${isLowerBound ? '+' : ''}`,
    `${offset}`,
    state,
    `${deliveryCount}`,
    record && record.timestamp >= 0 ? ageText(nowMs - record.timestamp) : '-',
    escaped(memberId ?? '-'),
    nextAttemptAt === undefined ? '-' : new Date(nextAttemptAt).toISOString().replace(/\.\d+/, ''),
    key === undefined ? '-' : keyText(key),
  ];
}

function ageText(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1_000));
  if (seconds < 120) return `${seconds}s`;
  return seconds < 7_200 ? `${Math.floor(seconds / 60)}m` : `${Math.floor(seconds / 3_600)}h`;
}

/** Unlike an excerpt, this keeps keys apart that differ only in invisible characters or in binary bytes. */
function keyText(key: Uint8Array): string {
  const shown = key.subarray(0, shownBytesMax);
  // With `stream`, the decoder omits a character that the cut has split.
  const text = isUtf8(key) && new TextDecoder('utf-8', { ignoreBOM: true }).decode(shown, { stream: true });
  const start = text === false ? `0x${Buffer.from(shown).toString('hex')}` : `"${escaped(text)}"`;
  return key.length > shownBytesMax ? `${start}... (${key.length} bytes)` : start;
}

function escaped(text: string): string {
  return text
    .replace(/["\\]/g, '\\$&')
    .replace(/[\p{C}\p{Zl}\p{Zp}]/gu, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);
}
