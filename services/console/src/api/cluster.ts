export type Severity = 'error' | 'warning';

/** The most severe condition of a partition. */
export type Health = 'offline' | 'under-min-isr' | 'under-replicated' | 'healthy';

export interface Problem {
  readonly severity: Severity;
  readonly text: string;
  /** The path of the page with the details. */
  readonly link?: string;
}

export interface Overview {
  readonly clusterId: string;
  /** The broker that served the response. */
  readonly servedBy: number;
  readonly isWritable: boolean;
  readonly controller: number | null;
  readonly problems: readonly Problem[];
  /** Conditions that also occur in a healthy cluster. Absent if there are none. */
  readonly notes?: readonly Omit<Problem, 'severity'>[];
  readonly brokers: readonly BrokerSummary[];
  /** The number of topics, including the internal ones. */
  readonly topics: number;
  readonly internalTopics: number;
  readonly partitions: PartitionCounts;
  /** Absent if the cluster has never had a backup. */
  readonly backup?: BackupSummary;
}

export interface BackupSummary {
  readonly state: 'active' | 'overdue' | 'suspended' | 'disabled';
  readonly intervalMs: number;
  /** The age of the last complete restore point, if there is one. */
  readonly ageMs: number | null;
}

/** The number of partitions in each health state. */
export type PartitionCounts = Readonly<Record<Health, number>>;

export interface BrokerSummary {
  readonly id: number;
  readonly state: 'running' | 'stopping' | 'away';
  /** The time at which the broker went offline, in milliseconds since the epoch. */
  readonly awaySinceMs: number | null;
  /** Advertised addresses by listener. */
  readonly addresses: readonly string[];
  readonly rack: string | null;
  readonly leads: number;
  readonly replicas: number;
  /** Replicas that are not in sync with their leader, without those that a reassignment is adding. */
  readonly behind: number;
}

/** The information that requires a request to every node. */
export interface Nodes {
  /** The problems of coordinators, Connect and the schema registry, and brokers that do not respond. */
  readonly problems: readonly Problem[];
  readonly disks: readonly BrokerDisk[];
  /** The role is null if the coordinator did not respond. */
  readonly coordinators: readonly { readonly address: string; readonly role: string | null }[];
}

/** The figures are null if the broker did not respond. */
export interface BrokerDisk {
  readonly id: number;
  readonly usedBytes: number | null;
  readonly freeBytes: number | null;
  readonly totalBytes: number | null;
}

/** `GET brokers/:id/directories` returns a list of these. */
export interface DataDirectory {
  readonly path: string;
  /** The reason why the directory is offline, or null. */
  readonly error: string | null;
  readonly replicas: number;
  readonly usedBytes: number;
  readonly freeBytes: number | null;
  readonly totalBytes: number | null;
  /** The largest replicas, in descending order of size. */
  readonly largest: readonly { readonly topic: string; readonly partition: number; readonly sizeBytes: number }[];
}

/** `GET reassignments` returns the progress of the current or most recent rebalance or drain. */
export interface Reassignments {
  /** Absent if the cluster has never been rebalanced. */
  readonly job?: RebalanceJob | undefined;
  /** The number of partitions that have yet to move. */
  readonly total: number;
  readonly copiedBytes: number;
  readonly totalBytes: number;
  /** The partitions that are being copied now, including those that other tools have reassigned. */
  readonly moves: readonly PartitionMove[];
  /** The conditions that delay moves, besides the obstacles of the job. */
  readonly obstacles: readonly string[];
}

export interface RebalanceJob {
  /** For example `drain of broker 2`. */
  readonly description: string;
  readonly state: 'running' | 'cancelling' | 'completed' | 'cancelled';
  readonly movesDone: number;
  readonly movesTotal: number;
  readonly remainingMs: number | null;
  /** The reasons why moves cannot proceed. */
  readonly obstacles: readonly string[];
  readonly drainedBrokers: readonly number[];
}

export interface PartitionMove {
  readonly topic: string;
  readonly partition: number;
  readonly adding: readonly number[];
  readonly removing: readonly number[];
  /** Set for a move within one broker. */
  readonly directories?: { readonly from: string; readonly to: string } | undefined;
  readonly copiedBytes: number;
  readonly totalBytes: number;
}

export interface Setting {
  readonly name: string;
  /** Null for passwords. */
  readonly value: string | null;
  readonly isDefault: boolean;
  readonly source: string;
  /** The value that the setting would have without its override. */
  readonly inherited: string | null;
  readonly documentation: string;
}

export interface Timeline {
  /** This broker has no information from before this time. */
  readonly sinceMs: number;
  readonly nowMs: number;
  /** Newest first. */
  readonly stories: readonly Story[];
}

/** A group of related events, such as all events caused by a broker's restart. */
export interface Story {
  readonly id: number;
  readonly startedMs: number;
  /** Null while the story is ongoing. */
  readonly endedMs: number | null;
  readonly severity: Severity | 'info';
  readonly title: string;
  readonly steps: readonly { readonly timeMs: number; readonly text: string }[];
}
