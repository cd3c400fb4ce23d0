import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import type { GroupShard } from '../groups/coordinator/group-shard.ts';
import type { OffsetCommitValue } from '../groups/records/offset-commit-value.ts';

/** The offsets of one group in one topic. */
export interface CommittedTopic {
  readonly shard: GroupShard;
  readonly group: string;
  readonly topic: string;
  readonly offsets: ReadonlyMap<number, OffsetCommitValue>;
}

/** Copies nothing, so that a walk over all groups may yield and needs no memory. */
export function* committedTopics({ shards }: GroupCoordinator): Generator<CommittedTopic> {
  for (const shard of shards) {
    for (const group of shard.committed.groupsWithOffsets) {
      for (const [topic, offsets] of shard.committed.offsetsOf(group)) yield { shard, group, topic, offsets };
    }
  }
}

export function hasMembers({ classicGroups, serverAssignedGroups, streamsGroups }: GroupShard, group: string): boolean {
  return [classicGroups, serverAssignedGroups, streamsGroups].some((kind) => kind.get(group)?.membersCount);
}
