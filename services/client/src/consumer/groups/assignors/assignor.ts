import type { Subscription } from '@naru/kafka-protocol';
import { partitionKey, type TopicPartition } from '../../../topic-partition.ts';

/**
 * With `eager`, every member revokes all of its partitions before it joins. With `cooperative` (KIP-429), members keep
 * reading their partitions. Only partitions that move to another member are revoked, and a second rebalance assigns
 * them.
 */
export type RebalanceProtocol = 'eager' | 'cooperative';

/** A member of the group, as the leader's assignor sees it. */
export interface GroupMember extends Subscription {
  readonly memberId: string;
  readonly groupInstanceId: string | undefined;
}

/** The number of partitions of each topic. Topics that do not exist have no entry. */
export type PartitionCounts = ReadonlyMap<string, number>;

/** The state from which an assignor creates its user data. */
export interface OwnState {
  readonly topics: readonly string[];
  /** The member's last assignment, even if it was revoked since. */
  readonly lastAssigned: readonly TopicPartition[];
  readonly generation: number;
}

/** The partitions of a member, and the data that the leader's assignor sends to the member's assignor. */
export interface MemberAssignment {
  readonly partitions: readonly TopicPartition[];
  readonly userData: Uint8Array | null;
}

/** An assignment as its member receives it. */
export interface ReceivedAssignment extends MemberAssignment {
  readonly generation: number;
  readonly isLeader: boolean;
}

/** The assignment of each member, by member id. */
export type GroupAssignment = ReadonlyMap<string, readonly TopicPartition[] | MemberAssignment>;

/**
 * Computes the assignment of a group. The leader calls it once per rebalance; all members must support an assignor of
 * this name. It may be asynchronous, and may send data to the members.
 */
export interface GroupAssignor {
  readonly name: string;
  readonly protocols: readonly RebalanceProtocol[];
  /** Returns user data that the leader receives with the member's topics. */
  userData?(state: OwnState): Uint8Array | null;
  /**
   * Returns the assignment of each member. The whole group waits for the result, and heartbeats continue in the
   * meantime.
   */
  assign(partitions: PartitionCounts, members: readonly GroupMember[]): GroupAssignment | Promise<GroupAssignment>;
  /** Called in each member when its assignment has arrived, before the rebalance listener. */
  onAssignment?(assignment: ReceivedAssignment): void;
}

/** An assignor that only distributes partitions. It must be pure, so that the same input gives the same result. */
export interface Assignor extends GroupAssignor {
  /**
   * Returns a list of partitions for each member. Every partition of a subscribed topic is assigned to exactly one
   * member (cooperative: at most one).
   */
  assign(partitions: PartitionCounts, members: readonly GroupMember[]): ReadonlyMap<string, readonly TopicPartition[]>;
}

/**
 * Sorts static members first, by instance id, so that they keep their order after restarts. Other members are sorted by
 * member id (Kafka: MemberInfo).
 */
export function compareMembers(a: GroupMember, b: GroupMember): number {
  if (a.groupInstanceId !== undefined && b.groupInstanceId !== undefined) {
    return compareText(a.groupInstanceId, b.groupInstanceId);
  }
  if (a.groupInstanceId !== undefined) return -1;
  return b.groupInstanceId === undefined ? compareText(a.memberId, b.memberId) : 1;
}

export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** An empty list for each member. */
export function emptyAssignment(members: readonly GroupMember[]): Map<string, TopicPartition[]> {
  return new Map(members.map((member) => [member.memberId, []]));
}

export function keyOf({ topic, partition }: TopicPartition): string {
  return partitionKey(topic, partition);
}
