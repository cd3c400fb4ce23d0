import type { Client, ConsumerRecord } from '@naru/client';

/** Reads all partitions of a topic up to their last stable offsets. */
export async function readCommitted(client: Client, topic: string): Promise<ConsumerRecord[]> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  const places = (await consumer.partitionsFor(topic)).map(({ partition }) => ({ topic, partition }));
  const records: ConsumerRecord[] = [];
  consumer.assign(places);
  for (const end of await consumer.endOffsets(places)) {
    while ((await consumer.position(end)) < end.offset) records.push(...(await consumer.poll(200)));
  }
  return records;
}
