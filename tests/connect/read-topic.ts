import type { Client, ConsumerRecord } from '@naru/client';

/** Returns the committed records of a partition from an offset, or from the beginning, to its end. */
export async function readTopic(
  client: Client,
  topic: string,
  partition = 0,
  from?: bigint,
): Promise<ConsumerRecord[]> {
  await using admin = client.admin();
  const [described] = await admin.describeTopics([topic]).settled();
  if (described === undefined || !('partitions' in described) || described.partitions.length <= partition) return [];
  await using consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.assign([{ topic, partition }]);
  if (from !== undefined) consumer.seek({ topic, partition }, from);
  const records: ConsumerRecord[] = [];
  for (const end of await consumer.endOffsets([{ topic, partition }])) {
    while ((await consumer.position(end)) < end.offset) records.push(...(await consumer.poll(50)));
  }
  return records;
}

export async function readValues(...where: Parameters<typeof readTopic>): Promise<string[]> {
  return (await readTopic(...where)).map(({ value }) => String(value));
}
