import { groupBy } from '@naru/runtime';

/** A partition of a topic. Partition numbers start at 0. */
export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Returns the key of a partition for maps. A topic name contains no slash (Kafka: Topic.validate). */
export function partitionKey(topic: string, partition: number): string {
  return `${topic}/${partition}`;
}

/** Splits items so that no partition occurs twice in a request, whose response names only the partition. */
export function withoutRepeats<Item>(items: readonly Item[], placeOf: (item: Item) => TopicPartition): Item[][] {
  const counts = new Map<string, number>();
  const turnOf = (item: Item): number => {
    const { topic, partition } = placeOf(item);
    const key = partitionKey(topic, partition);
    const count = counts.get(key) ?? 0;
    counts.set(key, count + 1);
    return count;
  };
  return [...groupBy(items, turnOf).values()];
}
