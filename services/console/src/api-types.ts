/** The response types of the console's API, shared by the server and the page. */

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
  readonly brokers: readonly BrokerSummary[];
  readonly topics: number;
  readonly partitions: PartitionCounts;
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
  /** Replicas that are not in sync. */
  readonly behind: number;
}

/** The information that requires a request to every node. */
export interface Nodes {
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
  readonly cleanup: string;
  readonly isBeingDeleted: boolean;
  /** The size of all replicas. Null if it was not requested or a broker did not respond. */
  readonly sizeBytes: number | null;
}

export interface TopicDetail {
  readonly name: string;
  readonly id: string;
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

/** Bytes that a client wrote. */
export interface Content {
  readonly bytes: number;
  /** True if the content is truncated. */
  readonly isCut: boolean;
  /** UTF-8, or else hexadecimal digits. */
  readonly kind: 'text' | 'binary';
  readonly text: string;
}

export interface RecordView {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  /** Null if the record has no key. */
  readonly key: Content | null;
  /** Null for a tombstone. */
  readonly value: Content | null;
  readonly headers: readonly (readonly [name: string, value: Content | null])[];
  /** Set if the record cannot be decoded. */
  readonly error?: string;
}

export interface RecordPage {
  readonly records: readonly RecordView[];
  /** The cursor after these records, or null at the end of the topic. */
  readonly next: string | null;
  /** The cursor for records that are written after this response. */
  readonly tail: string;
  /** The number of records scanned, including those that the filter excluded. */
  readonly scanned: number;
  /** True if the time or memory limit of the request was reached before the page was full. */
  readonly isPartial: boolean;
  /** Partitions that cannot be read, because they have no leader. */
  readonly offline: readonly number[];
}

export interface GroupPage {
  readonly total: number;
  readonly groups: readonly GroupSummary[];
}

export interface GroupSummary {
  readonly id: string;
  readonly state: string;
  readonly type: string;
  /** Null if it was not requested. */
  readonly members: number | null;
  readonly lag: number | null;
}

export interface GroupDetail {
  readonly id: string;
  readonly state: string;
  readonly assignor: string;
  readonly coordinator: number;
  readonly lag: number;
  readonly members: readonly GroupMember[];
  readonly offsets: readonly GroupPosition[];
}

export interface GroupMember {
  readonly id: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly partitions: number;
}

export interface GroupPosition {
  readonly topic: string;
  readonly partition: number;
  /** Null if no offset is committed. */
  readonly committed: number | null;
  readonly endOffset: number | null;
  readonly lag: number | null;
  /** The member that reads the partition. */
  readonly memberId: string | null;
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

export interface NewRecord {
  readonly partition?: number;
  readonly key: NewContent | null;
  readonly value: NewContent | null;
  readonly headers: readonly (readonly [name: string, value: NewContent | null])[];
}

/** Where a record was written. */
export interface WrittenRecord {
  readonly partition: number;
  readonly offset: number;
}

export interface NewContent {
  readonly kind: Content['kind'];
  readonly text: string;
}
