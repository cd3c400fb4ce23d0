import type { KafkaError } from '../../errors.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import type { Assignor, GroupAssignor } from './assignors/assignor.ts';

/** @internal Chooses topics by their names, like a pattern. */
export interface TopicFilter {
  test(topic: string): boolean;
  /** For log messages. */
  toString(): string;
}

/** @internal The assignors of a member of a classic group. */
export interface ClassicProtocol {
  readonly kind: 'classic';
  readonly assignors: readonly GroupAssignor[];
  /**
   * The eager assignor of older members. It is offered only while this member owns nothing, so the group uses it until
   * the last older member has gone, and one rolling restart is enough.
   */
  readonly predecessor?: Assignor;
}

/** @internal A topic that the coordinator creates. A number that is 0 is left to it. */
export interface StreamsTopic {
  readonly name: string;
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly topicConfigs: { key: string; value: string }[];
}

/** @internal The topics of a sub-topology, as the coordinator gets them. */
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

/** @internal What the coordinator tells a member of a streams group. A task's id is `SUBTOPOLOGY_PARTITION`. */
export interface StreamsAssignment {
  readonly active: readonly string[];
  readonly standby: readonly string[];
  readonly activeByHost: readonly StreamsHost[];
  readonly standbyByHost: readonly StreamsHost[];
  /** The detail of each status that applies, by Kafka's name for it. */
  readonly status: Readonly<Record<string, string>>;
}

/** @internal A member of a streams group (KIP-1071). */
export interface StreamsProtocol {
  readonly kind: 'streams';
  readonly subtopologies: readonly StreamsSubtopology[];
  readonly processId: string;
  readonly endpoint: { readonly host: string; readonly port: number } | undefined;
  /** Task id → the sum of the changelog offsets of its local state. */
  offsetSums(): ReadonlyMap<string, number>;
  /** The whole application must stop. */
  isStopping(): boolean;
  /** Called right before `onPartitionsAssigned`, which must close the standby tasks that are not listed. */
  onAssignment(assignment: StreamsAssignment): void;
}

/** @internal How a thread of a streams application takes part in its group. */
export interface ApplicationMember {
  readonly topics: readonly string[] | TopicFilter;
  readonly protocol: ClassicProtocol | StreamsProtocol;
  /** Returns the error that `poll` throws when this one has ended the membership. */
  explain(error: KafkaError): KafkaError;
}
