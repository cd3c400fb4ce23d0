// The SDK's messages list partitions in a flat array, whereas Kafka's messages nest them in topics.
import { zeroUuid } from '@naru/kafka-protocol';

interface OfTopic {
  readonly topic: string;
  readonly topicId?: string | undefined;
}

export interface NestedTopic<Partition> {
  readonly name: string;
  readonly topicId: string;
  readonly partitions: Partition[];
}

export function nested<Item extends OfTopic, Partition>(
  items: readonly Item[],
  convert: (item: Item) => Partition,
): NestedTopic<Partition>[] {
  const topics = new Map<string, NestedTopic<Partition>>();
  let current: NestedTopic<Partition> | undefined;
  for (const item of items) {
    const topicId = item.topicId || zeroUuid;
    // Neighbours usually belong to one topic. A re-created topic may appear with both of its ids.
    if (current === undefined || current.name !== item.topic || current.topicId !== topicId) {
      const key = `${item.topic} ${topicId}`;
      current = topics.get(key) ?? { name: item.topic, topicId, partitions: [] };
      topics.set(key, current);
    }
    current.partitions.push(convert(item));
  }
  return [...topics.values()];
}

/** Lists partition numbers by topic. Kafka's requests use either pair of field names for such a list. */
export function partitionNumbers(
  items: readonly (OfTopic & { readonly partition: number })[],
): { name: string; partitionIndexes: number[]; topic: string; partitions: number[] }[] {
  return nested(items, ({ partition }) => partition).map(({ name, partitions }) => {
    return { name, partitionIndexes: partitions, topic: name, partitions };
  });
}

export function flattened<Partition extends { readonly partitionIndex: number; readonly errorMessage?: string | null }>(
  topics: readonly { readonly name: string; readonly partitions: readonly Partition[] }[],
): (Omit<Partition, 'errorMessage'> & { topic: string; partition: number; errorMessage: string })[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((one) => ({
      ...one,
      topic: name,
      partition: one.partitionIndex,
      errorMessage: one.errorMessage ?? '',
    })),
  );
}

/**
 * From version 13 onwards, Produce and Fetch identify topics only by id. Clusters created before Kafka 2.8 may have no
 * topic ids.
 */
export function versionsFor(topics: readonly NestedTopic<unknown>[]): { readonly max?: number } {
  return topics.some(({ topicId }) => topicId === zeroUuid) ? { max: 12 } : {};
}

export function namesById(topics: readonly NestedTopic<unknown>[]): ReadonlyMap<string, string> {
  return new Map(topics.map(({ topicId, name }) => [topicId, name]));
}
