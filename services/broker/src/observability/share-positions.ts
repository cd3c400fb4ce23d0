import type { activity } from '@naru/rpc';
import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import { unfinishedCount } from '../groups/records/range-bitmap.ts';
import type { StoredPartition } from '../groups/share/group-state.ts';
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
  for (const shard of shards) {
    for (const [group, { topics }] of shard.committed.shareGroups) {
      for (const [topicId, byPartition] of shard.isShareGroup(group) ? topics : []) {
        const topic = topicById(image, topicId)?.name;
        if (topic === undefined) continue;
        const stored = [...byPartition.values()].filter(({ head }) => head !== null);
        yield { group, topic, partitions: stored.map(({ partition }) => partition), offsets: stored.map(positionOf) };
      }
    }
  }
}

function positionOf(stored: StoredPartition): number {
  let position = (stored.head?.nextOffset ?? 0) - requeuedCountOf(stored);
  for (const ranges of stored.slots.values()) {
    for (const range of ranges) position -= unfinishedCount(range);
  }
  return position;
}
