import type { groups } from '@naru/rpc';
import { type PartitionSet, topicPartitions } from '../../groups/server-assigned/partition-set.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';

/** Adds topic names; the name of a deleted topic is empty. */
export function memberPartitions(partitions: PartitionSet, image: MetadataImage): groups.MemberPartitions[] {
  return topicPartitions(partitions).map(({ topicId, partitions: numbers }) => {
    return { topicId, topic: image.topicNames.get(topicId) ?? '', partitions: [...numbers] };
  });
}

/** An assignment may stem from a subscription that another user sent with the same member id. */
export function withoutHiddenNames(
  assignment: readonly groups.MemberPartitions[],
  isVisible: (topic: string) => boolean,
): groups.MemberPartitions[] {
  return assignment.map((one) => (isVisible(one.topic) ? one : { ...one, topic: '' }));
}
