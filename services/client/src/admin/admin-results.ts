import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';

/** A topic to create. */
export interface NewTopic {
  readonly name: string;
  /** Number of partitions; default: the broker's `num.partitions`. */
  readonly partitions?: number | undefined;
  /** Default: the broker's `default.replication.factor`, or else one replica for each broker, at most 3. */
  readonly replicationFactor?: number | undefined;
  /**
   * Broker ids for each partition, instead of `partitions` and `replicationFactor`. A partition's first broker is its
   * preferred leader.
   */
  readonly assignments?: readonly (readonly number[])[] | undefined;
  /** Topic settings that differ from the brokers' defaults, such as `retention.ms`. */
  readonly configs?: Readonly<Record<string, string | number | boolean>> | undefined;
}

/** A topic to which partitions are added. */
export interface NewPartitions {
  readonly topic: string;
  /** The new total number of partitions; must be larger than the current one. */
  readonly count: number;
  /** Broker ids for each added partition; by default the controller assigns them. */
  readonly assignments?: readonly (readonly number[])[] | undefined;
}

/** The result for one topic of a request. Topics succeed or fail independently. */
export interface TopicOutcome {
  readonly name: string;
  /** Undefined when the call succeeded for this topic. */
  readonly error: KafkaError | undefined;
  readonly topicId: string | undefined;
  readonly partitions: number | undefined;
  readonly replicationFactor: number | undefined;
}

/** A topic's name and id. */
export interface TopicListing {
  readonly name: string;
  readonly topicId: string;
  readonly internal: boolean;
}

/** A topic with its partitions. */
export interface TopicDescription extends TopicListing {
  readonly partitions: readonly PartitionDescription[];
}

/** The leader and the replicas of a partition, as broker ids. */
export interface PartitionDescription {
  readonly partition: number;
  /** Broker id of the leader; undefined while there is none. */
  readonly leader: number | undefined;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  /** Eligible leader replicas (KIP-966). */
  readonly elr: readonly number[];
  readonly lastKnownElr: readonly number[];
  readonly offlineReplicas: readonly number[];
  readonly addingReplicas: readonly number[];
  readonly removingReplicas: readonly number[];
}

/** A cluster and its live brokers. */
export interface ClusterDescription {
  readonly clusterId: string;
  /** Broker id of the controller; undefined while none is elected. */
  readonly controller: number | undefined;
  readonly brokers: readonly {
    readonly id: number;
    readonly host: string;
    readonly port: number;
    readonly rack: string | undefined;
    /** Equal for the brokers of one machine (`host.id`). Absent for Kafka. */
    readonly hostId?: string;
    /** Whether the broker is down. Present only with `includeFencedBrokers`. */
    readonly isFenced?: boolean;
  }[];
}

/**
 * The offset to look up. `latest` is the end offset, and `earliest` is the offset of the first record. `max-timestamp`
 * selects the record with the largest timestamp. `timestamp` selects the first record at or after the given time, in
 * milliseconds since the epoch.
 *
 * In a tiered topic, `earliest-local` is the first record on the leader's disk, `latest-tiered` is the last record in
 * the object store, and `earliest-pending-upload` is the first record that is not there yet.
 */
export type OffsetSpec =
  | 'latest'
  | 'earliest'
  | 'max-timestamp'
  | 'earliest-local'
  | 'latest-tiered'
  | 'earliest-pending-upload'
  | { readonly timestamp: number };

/** The offset that was found for a partition and an `OffsetSpec`. */
export interface ListedOffset extends TopicPartition {
  /** Undefined when no record matches. */
  readonly offset: bigint | undefined;
  readonly timestamp: number;
  readonly leaderEpoch: number;
}

/** A topic or broker whose settings are read or changed. */
export interface ConfigResource {
  readonly type: 'topic' | 'broker';
  /** The topic name, or the broker id as a string. An empty name denotes the defaults of all brokers. */
  readonly name: string;
}

/** Any resource that has settings: topics, brokers, groups and client metrics subscriptions. */
export interface AnyConfigResource {
  readonly type: ConfigResource['type'] | 'group' | 'client-metrics';
  /** Group id or name of the metrics subscription; otherwise as in `ConfigResource`. */
  readonly name: string;
}

/**
 * The source of a setting's value: a dynamic setting of the topic, the broker or all brokers, the broker's properties
 * file, or the default.
 */
export type ConfigSource =
  | 'dynamic-topic'
  | 'dynamic-broker'
  | 'dynamic-default-broker'
  | 'static-broker'
  | 'default'
  | 'unknown';

/** `ConfigSource`, and the sources of group and client metrics settings. */
export type AnyConfigSource = ConfigSource | 'dynamic-client-metrics' | 'dynamic-group';

/** A configured value of a setting and its source. */
export interface ConfigSynonym<Source = ConfigSource> {
  readonly name: string;
  /** Undefined for sensitive settings. */
  readonly value: string | undefined;
  readonly source: Source;
}

/** The effective value of one setting. */
export interface ConfigEntry<Source = ConfigSource> {
  readonly name: string;
  /** Undefined for sensitive settings. */
  readonly value: string | undefined;
  readonly source: Source;
  readonly isDefault: boolean;
  readonly readOnly: boolean;
  readonly sensitive: boolean;
  readonly documentation: string;
  /** All configured values in order of precedence, the effective one first. */
  readonly synonyms: readonly ConfigSynonym<Source>[];
}

/** The settings of one resource, or the error that prevented describing them. */
export interface ConfigDescription<Resource = ConfigResource, Source = ConfigSource> {
  readonly resource: Resource;
  readonly error: KafkaError | undefined;
  readonly entries: readonly ConfigEntry<Source>[];
}

/** Changes to the settings of one resource. Settings that are not named keep their values. */
export interface ConfigAlteration<Resource = ConfigResource> {
  readonly resource: Resource;
  /** New values by setting name. */
  readonly set?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** Names of settings to reset to their defaults. */
  readonly remove?: readonly string[] | undefined;
}

/** The result for one resource. `error` is undefined when its settings were changed. */
export interface ConfigOutcome<Resource = ConfigResource> {
  readonly resource: Resource;
  readonly error: KafkaError | undefined;
}

/** An offset in a partition of the requested topic. */
export interface PartitionAt {
  readonly partition: number;
  readonly offset: bigint;
}

/** The first and the end offset of a partition. `offset` equals `high`. */
export interface PartitionRange extends PartitionAt {
  /** The end offset, which the next record will receive. */
  readonly high: bigint;
  /** Offset of the first record. */
  readonly low: bigint;
}

/** A group's committed offsets of one topic. */
export interface TopicOffsets {
  readonly topic: string;
  /** `offset` is -1n where no offset is committed. */
  readonly partitions: readonly (PartitionAt & { readonly metadata: string })[];
}

/** The state of the quorum that stores the cluster's metadata: Naru's coordinators, or Kafka's KRaft controllers. */
export interface QuorumInfo {
  readonly leaderId: number;
  readonly leaderEpoch: number;
  /** The offset after the last committed entry of the metadata log. */
  readonly highWatermark: bigint;
  readonly voters: readonly QuorumReplicaState[];
  /** The nodes that replicate the metadata log but do not vote. */
  readonly observers: readonly QuorumReplicaState[];
  /** The addresses of the nodes. Kafka reports them from version 3.9 onwards. */
  readonly nodes: readonly {
    readonly nodeId: number;
    readonly endpoints: readonly { readonly name: string; readonly host: string; readonly port: number }[];
  }[];
}

/** A node that replicates the metadata log. */
export interface QuorumReplicaState {
  readonly replicaId: number;
  /** Undefined if it is unknown, for example because the node does not respond. */
  readonly logEndOffset: bigint | undefined;
  /** When the node last followed the leader, in milliseconds since the epoch. Undefined if it is unknown. */
  readonly lastFetchTimestamp?: number | undefined;
  /** When the node last had the whole log, in milliseconds since the epoch. Undefined if it is unknown. */
  readonly lastCaughtUpTimestamp?: number | undefined;
}
