import type { ScheduledRecord } from '@naru/client';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import type { ScheduledPage, ScheduledTopicView, ScheduledView } from '../api-types.ts';
import { decode } from '../formats/decode.ts';
import { contentOf } from '../records/content.ts';
import { topicNamed } from './topics.ts';

/** Pages are small, because the whole contents of their records pass through this broker. */
export const pageSize = 10;
const valueBytesMax = 200;
const idBytesMax = 255;

export async function scheduledTopics({ access, view }: ApiRequest): Promise<ScheduledTopicView[]> {
  const topics = await access.admin.listScheduledTopics();
  return topics.map(({ topic, waiting, overdue, lost, nextDueAt: nextDueMs = null, lossCause, obstacle }) => {
    const cause = [lossCause, obstacle].join(' ').trim();
    return { topic, waiting, overdue, lost, nextDueMs, cause, isDeleted: !view.cluster.topics.has(topic) };
  });
}

export async function scheduledPage({ access, view, topic, query }: ApiRequest): Promise<ScheduledPage> {
  const selection = { id: checkedId(query.text('id')) || undefined, after: { cursor: query.text('after') } };
  const found = await access.admin.listScheduled(topicNamed(view, topic).name, { ...selection, limit: pageSize + 1 });
  const last = found.length > pageSize ? found[pageSize - 1] : undefined;
  return { records: found.slice(0, pageSize).map(viewOf), next: last?.cursor ?? null };
}

export function checkedId(id: string): string {
  if (Buffer.byteLength(id) <= idBytesMax && id.isWellFormed()) return id;
  throw new HttpError(400, `id must be text of at most ${idBytesMax} bytes`);
}

export function ruleOf({ everyMs, cron, timeZone }: ScheduledRecord): string | null {
  if (cron !== undefined) return `${cron} (${timeZone})`;
  return everyMs === undefined ? null : `every ${everyMs / 1_000} s`;
}

function viewOf(record: ScheduledRecord): ScheduledView {
  const { id, partition, dueAt: dueMs, failure = null } = record;
  const bytes = record.value && Buffer.from(record.value);
  const value = bytes && contentOf(bytes, decode(bytes, 'auto', false), 'auto', valueBytesMax);
  return { id, partition, dueMs, repeats: ruleOf(record), failure, value };
}
