import type { activity } from '@naru/rpc';
import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import { requeuedCountOf } from '../groups/share/progress.ts';
import { type MetadataImage, topicById } from '../metadata/metadata-image.ts';

/**
 * Yields the offsets that a consumer group with the same lag would have committed. They derive from the stored state,
 * so that a share group also has a lag while it has no members and no leader has loaded it.
 */
export function* sharePositions(
  { shards }: GroupCoordinator,
  image: MetadataImage,
): Generator<activity.TopicPositions> {
  const groups = shards.flatMap((shard) => [...shard.committed.shareGroups].filter(([id]) => shard.isShareGroup(id)));
  for (const [group, { topics }] of groups) {
    for (const [topicId, byPartition] of topics) {
      const topic = topicById(image, topicId)?.name;
      const stored = [...byPartition.values()].filter(({ head }) => head !== null);
      const offsets = stored.map((each) =>
        [...each.slots.values()]
          .flat()
          .reduce(
            (at, one) => at - (one.lastOffset - one.firstOffset + 1),
            (each.head?.nextOffset ?? 0) - requeuedCountOf(each),
          ),
      );
      if (topic !== undefined) yield { group, topic, partitions: stored.map(({ partition }) => partition), offsets };
    }
  }
}
