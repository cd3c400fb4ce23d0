import type { DeadJob } from '@naru/client';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import type { DeadJobPage, DeadJobView } from '../api-types.ts';
import { decode } from '../formats/decode.ts';
import { contentOf } from '../records/content.ts';

const pageSize = 10;
const valueBytesMax = 200;

export async function deadJobPage({ user, access: { admin }, query }: ApiRequest): Promise<DeadJobPage> {
  const id = query.needed('id');
  const selection = {
    after: placeOf(query.text('after')),
    topic: query.text('topic') || undefined,
    since: query.count('since', { default: 0, max: Number.MAX_SAFE_INTEGER }) || undefined,
  };
  const found = await admin.listDeadJobs(id, { ...selection, limit: pageSize + 1 });
  const mayRead = found.length > 0 && found.every(({ topic }) => user.may('read', 'topic', topic));
  const jobs = mayRead
    ? await admin.listDeadJobs(id, { ...selection, limit: pageSize, includeRecords: true })
    : found.slice(0, pageSize);
  const last = found.length > pageSize ? jobs.at(-1) : undefined;
  return { jobs: jobs.map(viewOf), next: last ? `${last.topic}:${last.partition}:${last.offset}` : null };
}

function placeOf(cursor: string): Pick<DeadJob, 'topic' | 'partition' | 'offset'> | undefined {
  if (cursor === '') return undefined;
  const [, topic, partition, offset = ''] = /^([\w.-]+):(\d{1,9}):(\d{1,15})$/.exec(cursor) ?? [];
  if (topic === undefined) throw new HttpError(400, `after must be TOPIC:PARTITION:OFFSET, not '${cursor}'`);
  return { topic, partition: Number(partition), offset: BigInt(offset) };
}

function viewOf({ topic, partition, offset, cause, deliveryCount, diedAt, hasLetter, record }: DeadJob): DeadJobView {
  const job = { topic, partition, offset: Number(offset), cause, deliveryCount, diedMs: diedAt, hasLetter };
  if (record === undefined) return job;
  const bytes = record.value && Buffer.from(record.value);
  return { ...job, value: bytes && contentOf(bytes, decode(bytes, 'auto', false), 'auto', valueBytesMax) };
}
