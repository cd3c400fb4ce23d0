import type { Partition } from './partition.ts';

/** The result of looking up the partition that a client has requested. */
export type Lookup =
  | { readonly kind: 'partition'; readonly partition: Partition }
  | { readonly kind: 'unknown-topic-or-partition' | 'unknown-topic-id' | 'not-leader' };

/** Looks up the replicas of this broker by the names that clients use, and their leaders according to the metadata. */
export interface ReplicaLookup {
  /** An empty `topicId` finds the partition by its name alone. */
  find(topic: string, topicId: string, partition: number): Lookup;

  /** The leader according to the metadata of this broker; -1 when there is none. */
  leaderOf(topic: string, partition: number): { readonly leaderId: number; readonly leaderEpoch: number };

  /** Whether the metadata names this broker as leader. The replica may not have assumed that role yet. */
  isElected(topic: string, partition: number): boolean;

  /**
   * Calls `listener` whenever a local replica becomes leader of a new epoch. The loss of leadership wakes
   * `highWatermarkWatchers` of the partition.
   */
  onLed(listener: (partition: Partition) => void): void;

  /** Calls `listener` after a partition's state in the metadata has changed, once its replica has the new target. */
  onStateSeen(listener: (topic: string, partition: number) => void): void;
}
