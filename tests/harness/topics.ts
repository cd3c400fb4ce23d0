import type { Client, NewTopic, PartitionDescription } from '@naru/client';

/** Describes the partitions of a topic. Throws if the topic does not exist. */
export async function partitionsOf(client: Client, topic: string): Promise<readonly PartitionDescription[]> {
  const [described] = await client.admin().describeTopics([topic]).settled();
  if (described === undefined || 'error' in described)
    throw described?.error ?? new Error(`topic ${topic} does not exist`);
  return described.partitions;
}

export async function createTopic(client: Client, topic: NewTopic): Promise<void> {
  await client.admin().createTopics([topic]).orThrow();
}
