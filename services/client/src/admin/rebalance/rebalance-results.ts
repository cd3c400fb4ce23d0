import type { TopicPartition } from '../../topic-partition.ts';
import type { AdminCallOptions } from '../admin-options.ts';

/** What a plan achieves. */
export type RebalanceGoal = (
  | {
      /** Spreads bytes and leaders evenly over the brokers, and the replicas of each partition over hosts and racks. */
      readonly kind: 'rebalance';
      /** Only these topics are counted and moved. Default: all topics. */
      readonly topics?: readonly string[] | undefined;
      /** Drained brokers that receive replicas again. */
      readonly include?: readonly number[] | undefined;
    }
  | {
      /** Moves all replicas off these brokers, which may be offline. */
      readonly kind: 'drain';
      readonly brokers: readonly number[];
      /** Leaves partitions without a leader where they are, instead of refusing the plan. Default: false. */
      readonly skipLeaderless?: boolean | undefined;
    }
  | {
      /** Adds or removes replicas of these topics. */
      readonly kind: 'replication-factor';
      readonly topics: readonly string[];
      readonly replicationFactor: number;
    }
) & {
  /** Plans as if no broker had a rack. Default: false. */
  readonly ignoreRacks?: boolean | undefined;
};

/** The change of one partition. If `from` and `to` name the same brokers, only the leader changes. */
export interface PlannedMove extends TopicPartition {
  readonly from: readonly number[];
  /** The first broker becomes the leader. */
  readonly to: readonly number[];
  /** The size of one replica. Each broker that is only in `to` copies this many bytes. */
  readonly sizeBytes: number;
}

/** The move of a replica to another data directory of its broker. */
export interface PlannedDirectoryMove extends TopicPartition {
  readonly brokerId: number;
  /** Undefined for a replica that the broker has yet to receive. */
  readonly from: string | undefined;
  readonly path: string;
  readonly sizeBytes: number;
}

/** The effect of a plan on one data directory of a broker that has several. */
export interface PlannedDirectory {
  readonly brokerId: number;
  readonly path: string;
  readonly isCordoned: boolean;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

/** A replica that is being copied to a broker, or to another data directory of that broker. */
export interface ReplicaCopy extends TopicPartition {
  readonly brokerId: number;
  /** Set for a move between data directories. */
  readonly directories?: { readonly from: string; readonly to: string } | undefined;
  readonly copiedBytes: number;
  /** The current size of the partition. */
  readonly totalBytes: number;
}

/** The moves in progress, regardless of the tool that has started them. */
export interface CurrentMoves {
  /** The reassigned partitions. */
  readonly moves: readonly PlannedMove[];
  readonly copies: readonly ReplicaCopy[];
  /** Sentences that explain why moves cannot proceed, or why their progress is unknown. */
  readonly obstacles: readonly string[];
}

/** What a broker holds. */
export interface BrokerLoad {
  readonly replicas: number;
  readonly leaders: number;
  readonly bytes: number;
  /** The used share of its disks, from 0 to 1; undefined if the broker does not report their size. */
  readonly diskUse: number | undefined;
}

/** The effect of a plan on one broker. */
export interface PlannedBroker {
  readonly id: number;
  readonly rack: string | undefined;
  readonly isOnline: boolean;
  readonly before: BrokerLoad;
  readonly after: BrokerLoad;
  /** The bytes that this broker copies from others. */
  readonly incomingBytes: number;
}

/** The moves that achieve a goal. A plan is plain data and can be sent as JSON. */
export interface RebalancePlan {
  readonly goal: RebalanceGoal;
  /** The goal in words, such as `drain of broker 2`. */
  readonly description: string;
  readonly moves: readonly PlannedMove[];
  /**
   * The moves that `skipLeaderless` has left out; absent if there are none. The brokers that keep these replicas do not
   * count as drained.
   */
  readonly leaderlessMoves?: readonly PlannedMove[];
  readonly bytesToMove: number;
  readonly leaderChanges: number;
  /** The number of partitions whose replicas could be spread over more hosts or racks. */
  readonly rackViolations: { readonly before: number; readonly after: number };
  readonly brokers: readonly PlannedBroker[];
  /** Only for the goal `rebalance`. */
  readonly directories?: readonly PlannedDirectory[];
  /** The moves that even out the data directories and empty cordoned ones. `moveDirectories` starts them. */
  readonly directoryMoves?: readonly PlannedDirectoryMove[];
  /** Sentences to show with the plan. */
  readonly warnings: readonly string[];
}

/** The state of the cluster's current or most recent rebalance. It is plain data and can be sent as JSON. */
export interface RebalanceProgress {
  readonly id: string;
  /** The description of its plan. */
  readonly description: string;
  readonly state: 'running' | 'cancelling' | 'completed' | 'cancelled';
  /** In milliseconds since the epoch. */
  readonly startedAt: number;
  /** Bytes per second for each receiving broker; undefined without a limit. */
  readonly throttle: number | undefined;
  readonly movesTotal: number;
  readonly movesDone: number;
  /** Moves that were dropped, because their topic was deleted or their partition was reassigned by other means. */
  readonly movesSkipped: number;
  /** The bytes to copy. Active moves count with their current size, and the others as planned. */
  readonly bytesTotal: number;
  readonly bytesDone: number;
  /** An estimate; undefined if there is none. */
  readonly remainingMs: number | undefined;
  /** The moves that are copying now. */
  readonly active: readonly PlannedMove[];
  /** Sentences that explain why moves cannot proceed. */
  readonly obstacles: readonly string[];
  /** The brokers that receive no new replicas, because this or an earlier rebalance has drained them. */
  readonly drainedBrokers: readonly number[];
}

/** Options of `Rebalancer.start`. */
export interface StartRebalanceOptions extends AdminCallOptions {
  /** Bytes per second for each receiving broker, or `Infinity`. Default: 50 MiB/s. */
  readonly throttle?: number | undefined;
}

/** Options of `Rebalancer.wait`. */
export interface WaitForRebalanceOptions {
  /** Called with every result, including the last one. */
  readonly onProgress?: ((progress: RebalanceProgress) => void) | undefined;
  /** Called when the cluster does not respond. The wait continues. */
  readonly onError?: ((error: Error) => void) | undefined;
  /** The time between two requests. Without `onProgress`, the first pauses are shorter. Default: 500. */
  readonly intervalMs?: number | undefined;
  /** Ends the wait, but not the rebalance. */
  readonly signal?: AbortSignal | undefined;
}

/** Whether a rebalance is running or is being cancelled. */
export function isRebalancing({ state }: { readonly state: string }): boolean {
  return state === 'running' || state === 'cancelling';
}
