import type { TopicPartitions } from '../records/consumer-group-values.ts';
import type { TopicCatalog } from './topic-catalog.ts';

/** Partitions as `TOPIC_ID/PARTITION`, so that a recreated topic has different keys. */
export type PartitionSet = ReadonlySet<string>;

export const noPartitions: PartitionSet = new Set();

export function partitionKey(topicId: string, partition: number): string {
  return `${topicId}/${partition}`;
}

export function partitionSet(topicPartitions: TopicPartitions): PartitionSet {
  const keys = new Set<string>();
  for (const { topicId, partitions } of topicPartitions) {
    for (const partition of partitions) keys.add(partitionKey(topicId, partition));
  }
  return keys;
}

/** Sorted, so that equal sets give equal records. */
export function topicPartitions(keys: PartitionSet): TopicPartitions {
  const byTopic = new Map<string, number[]>();
  for (const key of keys) {
    const at = key.lastIndexOf('/');
    const topicId = key.slice(0, at);
    const partitions = byTopic.get(topicId) ?? [];
    partitions.push(Number(key.slice(at + 1)));
    byTopic.set(topicId, partitions);
  }
  return [...byTopic]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([topicId, partitions]) => ({ topicId, partitions: partitions.sort((a, b) => a - b) }));
}

export interface NamedPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Topics that do not exist are omitted. */
export function partitionsById(named: readonly NamedPartition[], catalog: TopicCatalog): PartitionSet {
  const keys = new Set<string>();
  for (const { topic, partition } of named) {
    const found = catalog.find(topic);
    if (found !== undefined) keys.add(partitionKey(found.id, partition));
  }
  return keys;
}

/** Topics that do not exist are omitted. */
export function partitionsByName(keys: PartitionSet, catalog: TopicCatalog): readonly NamedPartition[] {
  return topicPartitions(keys).flatMap(({ topicId, partitions }) => {
    const topic = catalog.nameOf(topicId);
    return topic === undefined ? [] : partitions.map((partition) => ({ topic, partition }));
  });
}

export function isSameSet(one: PartitionSet, other: PartitionSet): boolean {
  return one.size === other.size && isSubset(one, other);
}

// Brokers also run on Node 20, which has no built-in set operations.

export function isSubset(one: PartitionSet, other: PartitionSet): boolean {
  return [...one].every((key) => other.has(key));
}

export function isDisjoint(one: PartitionSet, other: PartitionSet): boolean {
  return ![...one].some((key) => other.has(key));
}

export function intersection(one: PartitionSet, other: PartitionSet): Set<string> {
  return new Set([...one].filter((key) => other.has(key)));
}

/** The elements of `one` that are not in `other`. */
export function difference(one: PartitionSet, other: PartitionSet): Set<string> {
  return new Set([...one].filter((key) => !other.has(key)));
}
