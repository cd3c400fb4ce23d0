import { type Admin, type NewTopic, type TopicPartition, UnknownTopicOrPartitionError } from '@naru/client';
import type { AssignedPartition } from '../api/connector.ts';
import { ConnectError } from '../api/errors.ts';
import type { TopicOffset } from '../api/record.ts';

/** Returns the number of partitions of a topic, or undefined if the topic does not exist. */
export async function partitionCount(admin: Admin, name: string): Promise<number | undefined> {
  const [described] = await admin.describeTopics([name]).settled();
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

export async function withTopicIds(admin: Admin, partitions: readonly TopicPartition[]): Promise<AssignedPartition[]> {
  const topics = await admin.describeTopics([...new Set(partitions.map(({ topic }) => topic))]).orThrow();
  const ids = new Map(topics.map((one) => [one.name, 'topicId' in one ? one.topicId : '']));
  return partitions.map(({ topic, partition }) => ({ topic, partition, topicId: ids.get(topic) || undefined }));
}

export function recreatedTopic({ topic, partition, offset }: TopicOffset): ConnectError {
  return new ConnectError(
    `the target has ${topic}-${partition} up to offset ${offset}, but the topic was created again or is in another ` +
      'cluster: move away the data that must not be overwritten, and reset or change the offsets of the connector',
  );
}
