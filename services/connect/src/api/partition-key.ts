import type { TopicPartition } from '@naru/client';

/** Returns the key of a partition for maps. A topic name contains no slash. */
export function partitionKey({ topic, partition }: TopicPartition): string {
  return `${topic}/${partition}`;
}
