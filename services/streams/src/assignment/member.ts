import type { Client, Consumer, ConsumerConfigInput, TopicPartition } from '@naru/client';
import type { Runtime } from '@naru/runtime';
import type { Topology } from '../topology/topology.ts';

/** The offset sum of a task that this process is running: it has no lag. */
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
  /** The instances that have an endpoint, by `host:port`. A task that is moving may be active on none. */
  readonly hosts: ReadonlyMap<string, HostTasks>;
}

/** Called only inside `consumer.poll`, and never after `close`. */
export interface MembershipListener {
  /** Commit and close these active tasks. The others keep running. */
  onRevoked(taskIds: readonly string[]): Promise<void>;
  /** The group has removed the thread: close all active tasks without a commit. */
  onLost(): void;
  /**
   * Called after every rebalance, also if nothing has changed. A task whose partitions change is revoked first. Standby
   * tasks that are not listed any more must be closed.
   */
  onAssigned(assignment: TaskAssignment): void | Promise<void>;
  /** The application cannot go on: topics are missing or not co-partitioned, or another instance has stopped it. */
  onError(error: Error): void;
}

/** What a thread joins its application with. */
export interface MembershipOptions {
  readonly client: Client;
  /** Settings of the consumer, such as `groupInstanceId` (one for each thread) and `isolationLevel`. */
  readonly consumer: ConsumerConfigInput;
  readonly topology: Topology;
  readonly applicationId: string;
  /** The same for all threads of an instance, and after a restart with the same state directory. */
  readonly processId: string;
  /** Default: `classic`. With `streams` the brokers' settings replace the four numbers below. */
  readonly groupProtocol?: 'classic' | 'streams' | undefined;
  /** `host:port`, where this instance answers queries. */
  readonly endpoint?: string | undefined;
  /** Default: 0. */
  readonly numStandbyReplicas?: number | undefined;
  /** Default: 2. */
  readonly maxWarmupReplicas?: number | undefined;
  /** Default: 10,000. */
  readonly acceptableRecoveryLag?: number | undefined;
  /** Default: 10 minutes. */
  readonly probingRebalanceIntervalMs?: number | undefined;
  /** Of internal topics. Default, or -1: that of the brokers. */
  readonly replicationFactor?: number | undefined;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random'>;
  /**
   * For each task with state in this thread or on disk: the sum of the next offsets of its changelogs, or
   * `runningOffsetSum` for an active task that is restored.
   */
  readonly offsetSums: () => ReadonlyMap<string, number>;
  readonly listener: MembershipListener;
}

/** A thread's place in the group of its application. */
export interface Membership {
  /** Subscribed already. It joins with the first poll. */
  readonly consumer: Consumer;
  /**
   * The generation may change at any moment, so the group may refuse a commit. It turns true only inside `poll`, after
   * `onRevoked` was called, with an empty list if no task moves: that commit is safe. In a streams group it is true
   * only before the first assignment and after `onLost`.
   */
  readonly isRebalancing: boolean;
  /** A standby task has reached the end of its changelogs. If it is a warm-up, the active task moves here now. */
  caughtUp(taskId: string): void;
  /** Tells all other instances to stop. Call it between polls: it polls by itself, and the listener hears no more. */
  stopApplication(): Promise<void>;
  /** Leaves the group. Commit and close the tasks first. */
  close(): Promise<void>;
}
