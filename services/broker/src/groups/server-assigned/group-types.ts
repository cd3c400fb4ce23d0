import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { ConsumerGroupRecord } from '../records/group-record.ts';
import type { PartitionSet } from './partition-set.ts';
import type { TopicView } from './topic-catalog.ts';

/** Kafka's names of the states, as tools show them. */
export type ServerAssignedStateName = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable';

export type ServerAssignedGroupError = Extract<
  KafkaErrorName,
  | 'UNKNOWN_MEMBER_ID'
  | 'FENCED_MEMBER_EPOCH'
  | 'STALE_MEMBER_EPOCH'
  | 'FENCED_INSTANCE_ID'
  | 'UNRELEASED_INSTANCE_ID'
  | 'UNSUPPORTED_ASSIGNOR'
  | 'GROUP_MAX_SIZE_REACHED'
  | 'INVALID_REGULAR_EXPRESSION'
  | 'INVALID_REQUEST'
  // Only for members of the classic protocol.
  | 'ILLEGAL_GENERATION'
  | 'REBALANCE_IN_PROGRESS'
>;

/** `group.consumer.migration.policy`: the conversions that are allowed while a group has members. */
export const migrationPolicies = ['bidirectional', 'upgrade', 'downgrade', 'disabled'] as const;
export type MigrationPolicy = (typeof migrationPolicies)[number];

export interface ServerAssignedGroupTimes {
  /** `group.consumer.session.timeout.ms`. */
  readonly sessionTimeoutMs: number;
  /** `group.consumer.heartbeat.interval.ms`. */
  readonly heartbeatIntervalMs: number;
}

export interface ServerAssignedGroupSettings extends ServerAssignedGroupTimes {
  /** Per-group overrides of the timeouts, which can change while the group has members. */
  readonly timesOf?: (groupId: string) => ServerAssignedGroupTimes;
  /** `group.consumer.max.size`. */
  readonly membersMax: number;
  /** Replaces `smallGroup.membersMax`, so that tests need few members. */
  readonly smallGroupMembersMax?: number;
  /** `group.consumer.assignors`: names of the assignors, the default first. */
  readonly assignors: readonly string[];
  readonly migrationPolicy: MigrationPolicy;
}

export function timesOf(settings: ServerAssignedGroupSettings, groupId: string): ServerAssignedGroupTimes {
  return settings.timesOf?.(groupId) ?? settings;
}

/** As in Kafka, epoch 1 stands for the empty assignment of a new group, so its first member starts epoch 2. */
export function nextGroupEpoch(epoch: number): number {
  return Math.max(epoch, 1) + 1;
}

/** A heartbeat of a member. Undefined fields are unchanged. */
export interface MemberHeartbeat {
  readonly memberId: string;
  /** 0 for a joining member. */
  readonly memberEpoch: number;
  /** Empty for a dynamic member. */
  readonly instanceId: string;
  readonly rackId: string | undefined;
  readonly rebalanceTimeoutMs: number | undefined;
  readonly topics: readonly string[] | undefined;
  /** RE2 syntax, matched against whole names; empty for none. */
  readonly topicPattern: string | undefined;
  /** Empty for the group's default. */
  readonly assignor: string | undefined;
  /** The partitions that the member holds or was assigned. It has revoked all others. */
  readonly owned: PartitionSet | undefined;
  /** Kafka's clients send all fields after an error, and expect their assignment even if it is unchanged. */
  readonly repeatsAssignment?: boolean;
  /** Incremented with each heartbeat of a member; 0 when unknown. */
  readonly sequence: number;
  readonly clientId: string;
  readonly clientHost: string;
  /** A pattern matches only the topics that the member is authorized to describe. */
  readonly view: TopicView;
}

export interface HeartbeatResponse {
  readonly memberId: string;
  readonly memberEpoch: number;
  /** Undefined when the member's assignment is unchanged. */
  readonly assignment: PartitionSet | undefined;
}

/**
 * The records to write before the response is sent. The group does not change until `apply` is called with the records.
 */
export type Decision<Answer> =
  | { readonly ok: true; readonly records: readonly ConsumerGroupRecord[]; readonly answer: Answer }
  | { readonly ok: false; readonly error: ServerAssignedGroupError };
