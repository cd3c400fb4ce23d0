import type { Admin, Client, ConsumerRecord, TopicPartition } from '@naru/client';
import { inputTopics } from './input.ts';

export const partitions = 3;

/** The repartition and changelog topics of an application, without its id. */
export async function internalTopics(admin: Admin, id: string): Promise<string[]> {
  const topics = await admin.listTopics();
  return topics.filter(({ name }) => name.startsWith(`${id}-`)).map(({ name }) => name.slice(id.length));
}

/**
 * Returns the partitions that an application has not fully processed. It writes results before it commits, and this
 * function reads the commits before the end offsets. An empty result therefore means that no record is in flight
 * through an internal topic.
 */
export async function unprocessed(admin: Admin, id: string): Promise<string[]> {
  const offsets = await admin.listGroupOffsets(id);
  const committed = new Map(offsets.map((one) => [nameOf(one), one.offset]));
  const own = (await internalTopics(admin, id)).filter((name) => !name.endsWith('-changelog'));
  const ends = await endsOf(admin, [...inputTopics, ...own.map((name) => id + name)]);
  return ends.filter((end) => end.offset !== (committed.get(nameOf(end)) ?? 0n)).map(nameOf);
}

/** All records of a topic that has no transactions, by partition and offset. */
export async function readAll(client: Client, topic: string): Promise<ConsumerRecord[]> {
  await using admin = client.admin();
  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  const ends = await endsOf(admin, [topic]);
  const count = ends.reduce((sum, { offset }) => sum + Number(offset), 0);
  consumer.assign(ends.map(({ partition }) => ({ topic, partition })));
  const records: ConsumerRecord[] = [];
  while (records.length < count) records.push(...(await consumer.poll(200)));
  return records.sort((a, b) => a.partition - b.partition);
}

function endsOf(admin: Admin, topics: readonly string[]): ReturnType<Admin['listOffsets']> {
  const spec = 'latest' as const;
  return admin.listOffsets(
    topics.flatMap((topic) => Array.from({ length: partitions }, (_, partition) => ({ topic, partition, spec }))),
  );
}

function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}
