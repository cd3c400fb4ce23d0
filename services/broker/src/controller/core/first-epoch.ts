import type { MetadataImage, TopicImage } from '../../metadata/metadata-image.ts';

// A record is identified by its leader epoch and offset, and a segment does not name its topic id. A topic therefore
// starts above the epochs of every deleted topic with the same name, whose files then cannot pass for its own (row 18).

/** Covers epochs that began while a topic was being deleted, and those of a deletion by an earlier release. */
const epochMargin = 100;

/** Built once for each version of the deletion records, because every new partition needs it. */
const firstEpochs = new WeakMap<MetadataImage['deletedTopicIds'], Map<string, number>>();

export function firstEpochOf({ deletedTopicIds }: MetadataImage, topicName: string): number {
  let byName = firstEpochs.get(deletedTopicIds);
  if (byName === undefined) {
    byName = new Map();
    for (const { name, lastEpoch = 0 } of deletedTopicIds.values()) {
      byName.set(name, Math.max(byName.get(name) ?? 0, lastEpoch + epochMargin));
    }
    firstEpochs.set(deletedTopicIds, byName);
  }
  return byName.get(topicName) ?? 0;
}

export function lastEpochOf(image: MetadataImage, { name, partitions }: TopicImage): number {
  return partitions.reduce((last, { state }) => Math.max(last, state?.leaderEpoch ?? 0), firstEpochOf(image, name));
}
