import type { groups } from '@naru/rpc';

/** The epoch with which a member joins, and which it has outside of the group. */
export const joinEpoch = 0;

/** The fields that the heartbeats of consumer groups and streams groups have in common. */
export type HeartbeatFields = Pick<
  groups.ConsumerGroupHeartbeatRequest,
  'groupId' | 'memberId' | 'memberEpoch' | 'rackId' | 'rebalanceTimeoutMs' | 'clientId' | 'maxWaitMs' | 'sequence'
>;

export type HeartbeatResponse = Pick<
  groups.ConsumerGroupHeartbeatResponse,
  'errorCode' | 'errorMessage' | 'memberEpoch' | 'sessionTimeoutMs' | 'heartbeatIntervalMs'
>;

export interface HeartbeatOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  readonly heldMs?: number;
  readonly isProbed?: boolean;
}

/** The content of the heartbeats of one kind of group. Keeps the target assignment. */
export interface Heartbeats<Response extends HeartbeatResponse = HeartbeatResponse> {
  send(fields: HeartbeatFields, options: HeartbeatOptions): Promise<Response>;
  /** Applies a response without an error. Returns true if the response contains a change. */
  accept(response: Response): boolean;
  /** Called when the membership has ended. */
  forget(): void;
}
