import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { GroupMetadataValue } from '../records/group-metadata-value.ts';

/** Kafka's names, as tools show them. */
export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead';

/** The error codes with which a group rejects a request. */
export type GroupError = Extract<
  KafkaErrorName,
  | 'COORDINATOR_NOT_AVAILABLE'
  | 'NOT_COORDINATOR'
  | 'ILLEGAL_GENERATION'
  | 'INCONSISTENT_GROUP_PROTOCOL'
  | 'UNKNOWN_MEMBER_ID'
  | 'INVALID_SESSION_TIMEOUT'
  | 'REBALANCE_IN_PROGRESS'
  | 'MEMBER_ID_REQUIRED'
  | 'GROUP_MAX_SIZE_REACHED'
  | 'FENCED_INSTANCE_ID'
  | 'MESSAGE_TOO_LARGE'
>;

export interface GroupSettings {
  /** `group.initial.rebalance.delay.ms`. */
  readonly initialRebalanceDelayMs: number;
  /** `group.min.session.timeout.ms`, `group.max.session.timeout.ms`. */
  readonly sessionTimeoutMsMin: number;
  readonly sessionTimeoutMsMax: number;
  /** `group.max.size`. */
  readonly membersMax: number;
}

export interface GroupContext {
  readonly settings: GroupSettings;
  /** Returns an unused member id that starts with `prefix`. */
  readonly newMemberId: (prefix: string) => string;
  /** Milliseconds since the epoch; used only in records. */
  readonly wallMs: () => number;
}

export interface GroupProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

export interface JoinRequest {
  /** Empty when the member has no id yet. */
  readonly memberId: string;
  /** Empty for a dynamic member. */
  readonly instanceId: string;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly protocolType: string;
  readonly protocols: readonly GroupProtocol[];
  /** Skips the handshake of KIP-394. */
  readonly admitWithoutMemberId: boolean;
}

/** Identity and generation that a request claims. */
export interface Claim {
  readonly memberId: string;
  readonly instanceId: string;
  readonly generation: number;
  /** Only in a heartbeat: the member's description of itself. */
  readonly report?: string | undefined;
}

export interface SyncRequest extends Claim {
  /** Not checked if empty. */
  readonly protocolType: string;
  readonly protocol: string;
  /** By member id. */
  readonly assignments: ReadonlyMap<string, Uint8Array>;
}

export interface Failed {
  readonly ok: false;
  readonly error: GroupError;
  /** With MEMBER_ID_REQUIRED: the id to join with. */
  readonly memberId?: string;
}

export interface JoinedMember {
  readonly memberId: string;
  readonly instanceId: string;
  readonly metadata: Uint8Array;
}

export interface Joined {
  readonly ok: true;
  readonly memberId: string;
  readonly generation: number;
  readonly protocolType: string;
  readonly protocol: string;
  readonly leader: string;
  readonly skipAssignment: boolean;
  /** Empty for all members but the leader. */
  readonly members: readonly JoinedMember[];
}

export interface Synced {
  readonly ok: true;
  readonly protocolType: string;
  readonly protocol: string;
  readonly assignment: Uint8Array;
}

/** Identifies a waiting request. Each request receives exactly one response. */
export type Token = number;

export type GroupEffect =
  | { readonly kind: 'join-answered'; readonly token: Token; readonly answer: Joined | Failed }
  | { readonly kind: 'sync-answered'; readonly token: Token; readonly answer: Synced | Failed }
  /** Append the record and report the result with `written(ticket)`. */
  | { readonly kind: 'write'; readonly ticket: number; readonly value: GroupMetadataValue };

/** The result of a write: replicated, not known to be replicated, or larger than the log accepts. */
export type Written = 'committed' | 'unknown' | 'too-large';
