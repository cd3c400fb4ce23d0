import type { CommittedOffset, OffsetToCommit } from '../../committed-offset.ts';
import type { KafkaError } from '../../errors.ts';
import type { TopicPartition } from '../../topic-partition.ts';

/**
 * Callbacks for assignment changes. They run during `poll` or an iteration, which waits for the returned promise. A
 * listener may commit and seek. If a listener throws, that poll throws the error and the rebalance continues.
 */
export interface RebalanceListener {
  /**
   * Called before the member joins a classic group, even if it keeps its partitions. Commits still succeed during this
   * call. Afterwards, until the assignment arrives, the generation may change during a commit, which then fails and
   * aborts its transaction.
   */
  onJoining?(): void | Promise<void>;
  /**
   * Called with the new partitions. With cooperative and server-side assignment, the list contains only the added
   * partitions. Call `seek` here to start at a position other than the committed offset.
   */
  onPartitionsAssigned?(partitions: readonly TopicPartition[]): void | Promise<void>;
  /**
   * Called before partitions are revoked. Commits still succeed. With `enable.auto.commit` the offsets of processed
   * records have been committed already, and records that the listener acknowledges are committed afterwards.
   */
  onPartitionsRevoked?(partitions: readonly TopicPartition[]): void | Promise<void>;
  /**
   * Called after partitions were lost, for example because the session expired. Commits fail at this point. If this
   * callback is not defined, `onPartitionsRevoked` is called instead.
   */
  onPartitionsLost?(partitions: readonly TopicPartition[]): void | Promise<void>;
}

/** The consumer, as its group sees it. */
export interface GroupHost {
  assignment(): TopicPartition[];
  /** An object that identifies an uninterrupted ownership of the partition; undefined when it is not assigned. */
  holding(partition: TopicPartition): { readonly topicId: string } | undefined;
  /** Returns a function that throws once one of these offsets is known to belong to a deleted topic. */
  commitCheck(offsets: readonly OffsetToCommit[]): () => void;
  /** Retained partitions keep their state. Added partitions wait for their committed offset. */
  replaceAssignment(partitions: readonly TopicPartition[], why: 'assigned' | 'revoked' | 'lost'): void;
  /** The processed offsets of these partitions that were not committed yet. */
  processed(partitions: readonly TopicPartition[]): OffsetToCommit[];
  /** The positions that differ from the committed offsets only by offsets without records for the application. */
  skipped(includeNew: boolean): OffsetToCommit[];
  onCommitted(offsets: readonly OffsetToCommit[]): void;
  /** Resolves when no handler is processing records of these partitions. */
  drain(partitions: readonly TopicPartition[]): Promise<void>;
  /** Partitions that wait for their committed offset. */
  awaitingCommitted(): TopicPartition[];
  applyCommitted(offsets: readonly CommittedOffset[]): void;
  /** Makes a waiting poll check its conditions again. */
  wake(): void;
}

/** The state of a consumer and its group membership. */
export interface ConsumerHealth {
  /**
   * - `idle`: the consumer has no group or no subscription.
   * - `rebalancing`: the consumer is joining or waiting for the coordinator.
   * - `lost`: the group has removed the consumer, which rejoins at the next poll.
   * - `failed`: `error` has ended the membership.
   */
  readonly status: 'idle' | 'stable' | 'rebalancing' | 'lost' | 'failed' | 'closed';
  readonly memberId: string;
  /**
   * The generation of the group, or the member's epoch with `group.protocol=consumer`. The value is -1 outside of the
   * group.
   */
  readonly generation: number;
  /** Broker id of the group coordinator; -1 when unknown. */
  readonly coordinator: number;
  readonly assignedPartitions: number;
  /** Milliseconds since the application's last activity in `poll` or an iteration. */
  readonly sincePollMs: number;
  /**
   * Milliseconds since the last heartbeat that the coordinator is known to have received; undefined outside of the
   * group.
   */
  readonly sinceHeartbeatMs: number | undefined;
  /** The error that ended the membership; only with `failed`. */
  readonly error: KafkaError | undefined;
  /**
   * The problem that the consumer is retrying, such as unreachable brokers, a missing topic or a missing member. Also
   * reports a forgotten acknowledgement, and a record that holds up others in `run`. Undefined without a problem.
   */
  readonly reason: string | undefined;
  /** Present with explicit acknowledgements: the number of records for which the consumer waits. */
  readonly unacknowledgedRecords?: number;
}

/**
 * Identifies the member in its requests, so that the coordinator can distinguish the current owner of a partition from
 * an earlier owner (row 49).
 */
export interface MemberIdentity {
  readonly memberId: string;
  readonly groupInstanceId: string;
  /** -1 outside of the group. With `group.protocol=consumer` the member's epoch. */
  readonly generation: number;
  /**
   * Incremented when the member is removed from the group. A member that rejoins starts at the committed offsets, even
   * if it has the same member id and generation as before.
   */
  readonly life: number;
}

/** The membership in a group, with either protocol. */
export interface GroupMembership {
  readonly identity: MemberIdentity;
  /** Whether the coordinator has removed the member. `forgetLoss` resets the flag after the partitions were revoked. */
  readonly isLost: boolean;
  /** Set when another instance has taken over the `group.instance.id`. This consumer must then never rejoin. */
  readonly fatal: KafkaError | undefined;
  /** Milliseconds since the last heartbeat that the coordinator is known to have received. */
  readonly sinceHeartbeatMs: number;
  /**
   * Ends the membership if its session must have expired at the coordinator. Called before the membership is relied on,
   * because a process that was frozen may run the caller before its timers.
   */
  checkSession(): void;
  forgetLoss(): void;
  /** Ends the membership. The member's partitions now belong to other members. */
  lose(reason: string): void;
  /** Handles a membership-related error code from an offset commit or offset fetch. */
  onGroupError(code: number, identity: MemberIdentity): void;
  /** Cancels a join. Heartbeats continue, because the member owns its partitions until it has revoked them. */
  stopJoining(reason: KafkaError): void;
  leave(reason: string, timeoutMs?: number): Promise<void>;
  /** Stops sending requests. */
  close(reason: KafkaError): void;
}

/** Runs the rebalances of a member, from subscribe to unsubscribe. */
export interface Rebalancer {
  readonly membership: GroupMembership;
  readonly isStable: boolean;
  /** Revokes partitions if necessary, joins, takes over the assignment, and waits for the next change. */
  rebalance(): Promise<void>;
  subscriptionChanged(reason: string): void;
}
