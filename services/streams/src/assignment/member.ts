import type { Client, Consumer, ConsumerConfigInput, TopicPartition } from '@naru/client';
import type { Runtime } from '@naru/runtime';
import type { Topology } from '../topology/topology.ts';

/** The offset sum of a task that this process is running, and that therefore has no lag. */
export const runningOffsetSum = -2;

/** Tasks by their ids (`0_3`), each with its input partitions. */
export type TaskPartitions = ReadonlyMap<string, readonly TopicPartition[]>;

/** The tasks of all threads of an instance. */
export interface HostTasks {
  readonly active: TaskPartitions;
  readonly standby: TaskPartitions;
}

/** All tasks of a thread. */
export interface TaskAssignment {
  readonly active: TaskPartitions;
  /** Standby and warm-up tasks. Both only follow their changelogs. */
  readonly standby: ReadonlySet<string>;
  /** The instances that have an endpoint, by `host:port`. A migrating task may not be active on any of them. */
  readonly hosts: ReadonlyMap<string, HostTasks>;
}

/** Called only inside `consumer.poll`, and never after `close`. */
export interface MembershipListener {
  /** Commit and close these active tasks. The others keep running. */
  onRevoked(taskIds: readonly string[]): Promise<void>;
  /** The thread was removed from the group. Close all active tasks without committing. */
  onLost(): void;
  /**
   * Called after every rebalance, even if nothing has changed. A task whose partitions change is revoked first. Standby
   * tasks that are no longer listed must be closed.
   */
  onAssigned(assignment: TaskAssignment): void | Promise<void>;
  /**
   * Reports a fatal error: topics are missing or not co-partitioned, or another instance has stopped the application.
   */
  onError(error: Error): void;
}

/** The options with which a thread joins its application's group. */
export interface MembershipOptions {
  readonly client: Client;
  /** Settings of the consumer, such as `groupInstanceId` (one for each thread) and `isolationLevel`. */
  readonly consumer: ConsumerConfigInput;
  readonly topology: Topology;
  readonly applicationId: string;
  /** The same for all threads of an instance, and after a restart with the same state directory. */
  readonly processId: string;
  /** Default: `classic`. With `streams`, the brokers' settings replace the four numeric options below. */
  readonly groupProtocol?: 'classic' | 'streams' | undefined;
  /** The `host:port` at which this instance serves queries. */
  readonly endpoint?: string | undefined;
  /** Default: 0. */
  readonly numStandbyReplicas?: number | undefined;
  /** Default: 2. */
  readonly maxWarmupReplicas?: number | undefined;
  /** Default: 10,000. */
  readonly acceptableRecoveryLag?: number | undefined;
  /** Default: 10 minutes. */
  readonly probingRebalanceIntervalMs?: number | undefined;
  /** The replication factor of internal topics. If it is omitted or -1, the brokers' default applies. */
  readonly replicationFactor?: number | undefined;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random'>;
  /**
   * Returns the sum of the next changelog offsets of each task with state in this thread or on disk, or
   * `runningOffsetSum` for an active task that is fully restored.
   */
  readonly offsetSums: () => ReadonlyMap<string, number>;
  /** Describes the thread for the console. */
  readonly report?: () => string;
  /** Whether the thread reports the progress of its tasks, and merges repartition topics by it. */
  readonly merges?: boolean;
  readonly listener: MembershipListener;
}

/** How the partitions of a group's members differ from the partitions that exist. */
export interface AssignmentDifference {
  readonly unassigned: readonly TopicPartition[];
  readonly deleted: readonly TopicPartition[];
}

/** A thread's membership in its application's group. */
export interface Membership {
  /** The consumer is already subscribed, and joins the group on its first poll. */
  readonly consumer: Consumer;
  /**
   * True while the generation may change at any moment, so that the group may reject a commit. It becomes true only
   * inside `poll`, after `onRevoked` was called (with an empty list if no task moves), so a commit in `onRevoked` is
   * safe. In a streams group it is true only before the first assignment and after `onLost`.
   */
  readonly isRebalancing: boolean;
  /** Whether the group has a member without `merges`. In `onRevoked`, this includes the next owners of the tasks. */
  isMixed(): Promise<boolean>;
  /** Returns undefined during a rebalance. */
  compareAssignment(existing: readonly TopicPartition[]): Promise<AssignmentDifference | undefined>;
  rebalance(reason: string): void;
  /** Reports that a standby task has caught up. If it is a warm-up, the active task now migrates to this thread. */
  caughtUp(taskId: string): void;
  /**
   * Asks all other instances to stop. Call it between polls, because it polls itself. The listener is not called again.
   */
  stopApplication(): Promise<void>;
  /** Leaves the group. Commit and close the tasks first. */
  close(): Promise<void>;
}
