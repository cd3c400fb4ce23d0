import type { Steps } from '@naru/runtime';
import type { PartitionSet } from '../partition-set.ts';

export interface AssignedMember {
  readonly memberId: string;
  /** Null for a dynamic member. */
  readonly instanceId: string | null;
  /** Ids of the existing topics that the member subscribes to. */
  readonly topicIds: ReadonlySet<string>;
  /** The member's previous target assignment. */
  readonly target: PartitionSet;
}

/** Computes the target assignment of every member. The result is deterministic. */
export interface ServerAssignor {
  readonly name: string;
  /** `partitions` holds the partition count by topic id. The result has an entry for every member. */
  assign(
    members: readonly AssignedMember[],
    partitions: ReadonlyMap<string, number>,
  ): Steps<ReadonlyMap<string, PartitionSet>>;
}
