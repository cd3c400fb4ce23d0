import { type Admin, type NewTopic, UnknownTopicOrPartitionError } from '@naru/client';

/** Returns the number of partitions of a topic, or undefined if the topic does not exist. */
export async function partitionCount(admin: Admin, name: string): Promise<number | undefined> {
  const [described] = await admin.describeTopics([name]);
  if (described !== undefined && 'partitions' in described) return described.partitions.length;
  if (described?.error instanceof UnknownTopicOrPartitionError) return undefined;
  throw described?.error;
}

/** Creates the topic if it is missing, and returns its number of partitions. An existing topic needs only Describe. */
export async function ensureTopic(admin: Admin, topic: NewTopic): Promise<number> {
  // A broker may learn of the new topic after the controller has responded.
  for (;;) {
    const count = await partitionCount(admin, topic.name);
    if (count !== undefined) return count;
    await admin.createTopics([topic], { ifNotExists: true }).orThrow();
  }
}
