import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';

export type * from './blocked-key-results.ts';
export type * from './dead-job-results.ts';

/** Group states, with Kafka's names. A streams group that waits for its topics is `Assigning`. */
export type GroupState =
  | 'Empty'
  | 'PreparingRebalance'
  | 'CompletingRebalance'
  | 'Stable'
  | 'Dead'
  | 'Assigning'
  | 'Reconciling';

/** A group in the result of `listGroups`. */
export interface GroupListing {
  readonly groupId: string;
  /** "consumer" for consumer groups; empty for a group that has only committed offsets. */
  readonly protocolType: string;
  readonly state: GroupState;
  /**
   * "Classic", "Consumer" when the coordinator computes the assignment (KIP-848), "Streams" (KIP-1071) or "Share"
   * (KIP-932). Over Kafka's protocol, the names are in lower case.
   */
  readonly type: string;
}

/** A group with its members. */
export interface GroupDescription {
  readonly groupId: string;
  /** Set when the group could not be described; the other fields then have no meaning. */
  readonly error: KafkaError | undefined;
  readonly state: GroupState;
  readonly protocolType: string;
  /** Name of the assignor; empty unless the group is stable. */
  readonly protocol: string;
  readonly generation: number;
  /** Set only if the coordinator computes the assignment (KIP-848). */
  readonly groupEpoch?: number | undefined;
  /** Set only if the coordinator computes the assignment (KIP-848). */
  readonly targetAssignmentEpoch?: number | undefined;
  readonly coordinator: { readonly id: number; readonly host: string; readonly port: number };
  readonly members: readonly GroupMemberDescription[];
}

/** A member of a group with its assignment. */
export interface GroupMemberDescription {
  readonly memberId: string;
  readonly groupInstanceId: string | undefined;
  readonly clientId: string;
  /** "/" followed by the address. */
  readonly clientHost: string;
  /** Empty unless the group is stable, and for members that do not use the consumer protocol. */
  readonly assignment: readonly TopicPartition[];
  /** The member's current epoch. Set only if the coordinator computes the assignment (KIP-848). */
  readonly memberEpoch?: number | undefined;
  /**
   * The assignment to which the member is converging. Set only if the coordinator computes the assignment (KIP-848).
   */
  readonly targetAssignment?: readonly TopicPartition[] | undefined;
  /** The subscription, in the format of the member's protocol. */
  readonly memberMetadata: Uint8Array;
  /** The assignment, in the format of the member's protocol. */
  readonly memberAssignment: Uint8Array;
  /** The description of itself that a thread of `naru/streams` sends with its heartbeats. @internal */
  readonly report?: string | undefined;
}

/** A group's committed offset of a partition. */
export interface GroupOffset extends TopicPartition {
  /** Offset of the next record to read; undefined when no offset is committed. */
  readonly offset: bigint | undefined;
  /** -1 when unknown. */
  readonly leaderEpoch: number;
  readonly metadata: string;
}

/** An offset to commit for a group. */
export interface GroupOffsetChange extends TopicPartition {
  readonly offset: bigint;
  readonly leaderEpoch?: number | undefined;
  readonly metadata?: string | undefined;
}

/** The result for one partition. `error` is undefined when the call succeeded. */
export interface GroupOffsetOutcome extends TopicPartition {
  readonly error: KafkaError | undefined;
}

/** The result for one group. `error` is undefined when the call succeeded. */
export interface GroupOutcome {
  readonly groupId: string;
  readonly error: KafkaError | undefined;
}

/** The member to remove. `groupInstanceId` identifies a static member, and `memberId` identifies any member. */
export interface MemberToRemove {
  readonly memberId?: string | undefined;
  readonly groupInstanceId?: string | undefined;
}

/** The result for one member. `error` is undefined when the call succeeded. */
export interface MemberOutcome {
  readonly memberId: string;
  readonly groupInstanceId: string | undefined;
  readonly error: KafkaError | undefined;
}

/** A streams group (KIP-1071) with its topology and the tasks of its members. */
export interface StreamsGroupDescription {
  readonly groupId: string;
  /** Set when the group could not be described; the other fields then have no meaning. */
  readonly error: KafkaError | undefined;
  /** `NotReady` while topics are missing or have the wrong number of partitions. */
  readonly state: GroupState | 'NotReady';
  readonly groupEpoch: number;
  readonly targetAssignmentEpoch: number;
  readonly topologyEpoch: number;
  readonly coordinator: GroupDescription['coordinator'];
  readonly subtopologies: readonly StreamsSubtopologyDescription[];
  readonly members: readonly StreamsMemberDescription[];
}

/** The names of the topics that one part of an application reads and writes. */
export interface StreamsSubtopologyDescription {
  readonly subtopologyId: string;
  readonly sourceTopics: readonly string[];
  readonly repartitionSourceTopics: readonly string[];
  readonly repartitionSinkTopics: readonly string[];
  readonly stateChangelogTopics: readonly string[];
}

/** A member of a streams group: one thread of an application. */
export interface StreamsMemberDescription {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly clientId: string;
  /** "/" followed by the address. */
  readonly clientHost: string;
  /** The same for all threads of an instance. */
  readonly processId: string;
  /** The endpoint at which the instance serves queries. */
  readonly userEndpoint: { readonly host: string; readonly port: number } | undefined;
  readonly assignment: StreamsGroupTasks;
  /** The assignment that the member is moving to. */
  readonly targetAssignment: StreamsGroupTasks;
  /** The description of itself that a thread of `naru/streams` sends with its heartbeats. @internal */
  readonly report?: string | undefined;
}

/** The tasks of a member by their role. */
export interface StreamsGroupTasks {
  readonly active: readonly StreamsGroupTask[];
  readonly standby: readonly StreamsGroupTask[];
  readonly warmup: readonly StreamsGroupTask[];
}

/** A task reads one partition of each input of its subtopology. */
export interface StreamsGroupTask {
  readonly subtopologyId: string;
  readonly partition: number;
}

/** A share group (KIP-932). Several of its members may be assigned the same partition. */
export interface ShareGroupDescription extends GroupDescription {
  readonly members: readonly ShareMemberDescription[];
}

/** A member of a share group, such as a worker. */
export interface ShareMemberDescription extends GroupMemberDescription {
  readonly rackId: string | undefined;
  readonly subscribedTopics: readonly string[];
}

/** The progress of a share group in one partition. The counts are numbers of offsets. */
export interface ShareGroupOffset extends GroupOffsetOutcome {
  /** The first unfinished offset; undefined if the group has not read the partition. */
  readonly startOffset: bigint | undefined;
  /** -1 when unknown. */
  readonly leaderEpoch: number;
  /** All records that are not finished; undefined if the partition's leader did not respond. */
  readonly lag: bigint | undefined;
  /** Undefined if the lag is unknown, and over Kafka's protocol. All counts except `dead` add up to the lag. */
  readonly counts: ShareRecordCounts | undefined;
  /** Absent over Kafka's protocol. */
  readonly unprocessed?: UnprocessedJobCounts;
  /** The topic of the last dead letter that a worker has written, if the client may describe it. */
  readonly deadLetterTopic?: string;
  /** Why the dead letters that wait cannot be written. */
  readonly deadLetterProblem?: string;
}

/** The jobs of a partition that have left the queue without success. A reset keeps only the retryable ones. */
export interface UnprocessedJobCounts {
  /** Deleted from the topic before they were finished. */
  readonly lost: number;
  /** The dead jobs that have no dead letter. */
  readonly discarded: number;
  /** The discarded jobs that can no longer be retried because the partition had more than 100,000 dead jobs. */
  readonly evicted: number;
  /** The dead jobs that can be listed and retried. */
  readonly retryable: number;
}

/** The records of a share group in one partition, by their state. */
export interface ShareRecordCounts {
  /** Ready for delivery. */
  readonly waiting: number;
  /** Held by a member. */
  readonly locked: number;
  /** Released, and not yet due for the next delivery. */
  readonly delayed: number;
  /** Rejected or exhausted, and not yet copied to the dead-letter topic. */
  readonly awaitingDeadLetter: number;
  /** Finished as rejected or exhausted, and not retried. A reset keeps the retryable ones before its offset. */
  readonly dead: number;
}

/** The result for one topic of a share group. `error` is undefined when the call succeeded. */
export interface ShareTopicOutcome {
  readonly topic: string;
  readonly error: KafkaError | undefined;
}
