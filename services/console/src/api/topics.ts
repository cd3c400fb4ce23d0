import type { Health, PartitionCounts } from './cluster.ts';
import type { Series } from './history.ts';

export const topicOrders = ['name', 'partitions', 'replicas', 'health', 'size'] as const;
export type TopicOrder = (typeof topicOrders)[number];

export interface TopicPage {
  /** The number of matching topics. The response may contain fewer. */
  readonly total: number;
  readonly topics: readonly TopicSummary[];
}

export interface TopicSummary {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly health: Health;
  /** Partitions that are not healthy. */
  readonly unhealthy: number;
  /** Whether the brokers, Connect or the schema registry keep their state in the topic. */
  readonly isInternal: boolean;
  readonly cleanup: string;
  readonly isBeingDeleted: boolean;
  /** The size of all replicas. Null if it was not requested or a broker did not respond. */
  readonly sizeBytes: number | null;
  /** A sparkline of the bytes written per second. Absent if the topic has no history. */
  readonly bytesIn?: Series | undefined;
}

export interface TopicDetail {
  readonly name: string;
  readonly id: string;
  readonly isInternal: boolean;
  readonly isBeingDeleted: boolean;
  readonly minInsyncReplicas: number;
  /** The brokers that have replicas, and whether they are running. */
  readonly brokers: readonly { readonly id: number; readonly isRunning: boolean }[];
  readonly counts: PartitionCounts;
  readonly total: number;
  readonly partitions: readonly PartitionDetail[];
}

export interface PartitionDetail {
  readonly partition: number;
  readonly health: Health;
  /** Null while the partition has no leader. */
  readonly leader: number | null;
  readonly leaderEpoch: number;
  /** The first one is the preferred leader. */
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly adding: readonly number[];
  readonly removing: readonly number[];
}

/** The offsets and size of a partition. They are null if the leader did not respond. */
export interface PartitionExtent {
  readonly partition: number;
  readonly firstOffset: number | null;
  readonly endOffset: number | null;
  /** The size on the leader's disk. */
  readonly sizeBytes: number | null;
}
