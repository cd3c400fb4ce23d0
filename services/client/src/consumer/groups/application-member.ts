import type { KafkaError } from '../../errors.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import type { GroupAssignor } from './assignors/assignor.ts';

/** @internal Chooses topics by their names, like a pattern. */
export interface TopicFilter {
  test(topic: string): boolean;
  /** For log messages. */
  toString(): string;
}

/** @internal The assignors of a member of a classic group. */
export interface ClassicProtocol {
  readonly kind: 'classic';
  /** Returns the member's description of itself, which is sent with each heartbeat. */
  readonly report?: (() => string) | undefined;
  readonly assignors: readonly GroupAssignor[];
}

/** @internal A topic that the coordinator creates. The coordinator chooses any number that is 0. */
export interface StreamsTopic {
  readonly name: string;
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly topicConfigs: { key: string; value: string }[];
}

/** @internal The topics of a sub-topology, as they are sent to the coordinator. */
export interface StreamsSubtopology {
  readonly subtopologyId: string;
  readonly sourceTopics: string[];
  readonly sourceTopicRegex: string[];
  readonly stateChangelogTopics: StreamsTopic[];
  readonly repartitionSinkTopics: string[];
  readonly repartitionSourceTopics: StreamsTopic[];
  /** Indexes into the lists above. */
  readonly copartitionGroups: Record<'sourceTopics' | 'sourceTopicRegex' | 'repartitionSourceTopics', number[]>[];
}

/** @internal The input partitions of tasks at an endpoint. */
export interface StreamsHost {
  readonly host: string;
  readonly port: number;
  readonly partitions: readonly TopicPartition[];
}

/**
 * @internal The assignment that the coordinator sends to a member of a streams group. A task id is
 * `SUBTOPOLOGY_PARTITION`.
 */
export interface StreamsAssignment {
  readonly active: readonly string[];
  readonly standby: readonly string[];
  readonly activeByHost: readonly StreamsHost[];
  readonly standbyByHost: readonly StreamsHost[];
  /** The detail of each active status, by Kafka's name for the status. */
  readonly status: Readonly<Record<string, string>>;
}

/** @internal A member of a streams group (KIP-1071). */
export interface StreamsProtocol {
  readonly kind: 'streams';
  /** Returns the member's description of itself, which is sent with each heartbeat. */
  readonly report?: (() => string) | undefined;
  readonly subtopologies: readonly StreamsSubtopology[];
  readonly processId: string;
  readonly endpoint: { readonly host: string; readonly port: number } | undefined;
  /** Returns the sum of the changelog offsets of the local state, by task id. */
  offsetSums(): ReadonlyMap<string, number>;
  /** Whether the whole application must shut down. */
  isStopping(): boolean;
  /** Called immediately before `onPartitionsAssigned`, which must close the standby tasks that are not listed. */
  onAssignment(assignment: StreamsAssignment): void;
}

/** @internal The interface through which a thread of a streams application participates in its group. */
export interface ApplicationMember {
  readonly topics: readonly string[] | TopicFilter;
  readonly protocol: ClassicProtocol | StreamsProtocol;
  /** Returns the error that `poll` throws when the given error has ended the membership. */
  explain(error: KafkaError): KafkaError;
}
