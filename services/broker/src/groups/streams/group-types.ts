import type { KafkaErrorName, streamsStatusCodes } from '@naru/kafka-protocol';
import type { StreamsGroupRecord, StreamsValue } from '../records/streams-group-records.ts';
import type { ServerAssignedGroupTimes, ServerAssignedStateName } from '../server-assigned/group-types.ts';
import type { TaskSet } from './task-set.ts';
import type { Topology } from './topology.ts';

/** `NotReady` means that topics are missing or have the wrong number of partitions. */
export type StreamsStateName = ServerAssignedStateName | 'NotReady';

/** `group.streams.*`, or the group's own `streams.*`. They can change while the group has members. */
export interface StreamsGroupSettings extends ServerAssignedGroupTimes {
  readonly membersMax: number;
  /** Replaces `smallGroup.membersMax`, so that tests need few members. */
  readonly smallGroupMembersMax?: number;
  readonly standbyReplicas: number;
  readonly initialRebalanceDelayMs: number;
}

export type MemberMetadata = StreamsValue<'streams-member'>;
export type Endpoint = NonNullable<MemberMetadata['userEndpoint']>;

export interface Status {
  readonly name: keyof typeof streamsStatusCodes;
  readonly detail: string;
}

/** The offset up to which a process has the state of a task on disk. */
export interface TaskOffset {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly offset: number;
}

/** A heartbeat of a member. Undefined fields are unchanged. */
export interface StreamsHeartbeat {
  readonly memberId: string;
  /** 0 for a joining member, and -1 for a leaving member. */
  readonly memberEpoch: number;
  readonly clientId: string;
  readonly clientHost: string;
  /** Incremented with each heartbeat of a member; 0 when unknown. */
  readonly sequence: number;
  readonly endpointInformationEpoch: number;
  readonly shutdownApplication: boolean;
  /** Set only when the member joins. The topology must be valid (`topologyProblem`). */
  readonly topology?: Topology | undefined;
  /** The tasks that the member runs or was assigned. It has closed all others. */
  readonly owned?: TaskSet | undefined;
  readonly rackId?: string | undefined;
  readonly rebalanceTimeoutMs?: number | undefined;
  readonly processId?: string | undefined;
  readonly userEndpoint?: Endpoint | undefined;
  readonly clientTags?: MemberMetadata['clientTags'] | undefined;
  readonly report?: string | undefined;
  readonly taskOffsets?: readonly TaskOffset[] | undefined;
}

export interface TopicPartitions {
  readonly topic: string;
  readonly partitions: number[];
}

/** The input partitions of the tasks at an endpoint. */
export interface EndpointPartitions {
  readonly userEndpoint: Endpoint;
  readonly activePartitions: TopicPartitions[];
  readonly standbyPartitions: TopicPartitions[];
}

export interface StreamsResponse {
  readonly memberEpoch: number;
  /** Undefined if unchanged. */
  readonly assignment: TaskSet | undefined;
  readonly status: readonly Status[];
  readonly endpointInformationEpoch: number;
  /** Undefined if unchanged. */
  readonly endpoints: EndpointPartitions[] | undefined;
  /** The response contains a change that the member has not seen yet. */
  readonly hasChanges: boolean;
  /** The member is waiting for tasks that it should receive soon. */
  readonly isWaiting: boolean;
}

export interface StreamsRefusal {
  readonly ok: false;
  readonly error: KafkaErrorName;
  readonly message?: string;
}

/** The records to write before the response is sent. The group does not change until `apply` is called with them. */
export type StreamsDecision =
  | { readonly ok: true; readonly records: readonly StreamsGroupRecord[]; readonly answer: StreamsResponse }
  | StreamsRefusal;
