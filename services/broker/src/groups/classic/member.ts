import { consumerProtocolType } from '@naru/kafka-protocol';
import type { GroupMemberValue } from '../records/group-metadata-value.ts';
import { subscribedTopics } from '../records/subscribed-topics.ts';
import type { GroupProtocol, JoinedMember, JoinRequest, Token } from './group-types.ts';

/** A member of a classic group. Only `ClassicGroup` and its parts change it. */
export interface Member {
  readonly id: string;
  /** Empty for a dynamic member. */
  readonly instanceId: string;
  clientId: string;
  clientHost: string;
  sessionTimeoutMs: number;
  rebalanceTimeoutMs: number;
  /** In order of preference. */
  protocols: readonly GroupProtocol[];
  assignment: Uint8Array;
  /** The member's waiting JoinGroup. If set, the member has joined the next generation. */
  joinToken: Token | undefined;
  /** The member's waiting SyncGroup. */
  syncToken: Token | undefined;
  /** The member has received a generation and has not sent SyncGroup yet. */
  isSyncPending: boolean;
  /**
   * The session expires at this time unless the member sends a request. While a request is waiting, the deadline
   * applies only to new members.
   */
  deadlineMs: number;
  /**
   * The member has never received a generation, so its client does not know its member id and cannot leave the group.
   */
  isNew: boolean;
  /** From the latest heartbeat. It is not stored in the log. */
  report?: string | undefined;
}

export const noBytes = new Uint8Array(0);

export function newMember(id: string, request: JoinRequest): Member {
  return {
    id,
    instanceId: request.instanceId,
    clientId: request.clientId,
    clientHost: request.clientHost,
    sessionTimeoutMs: request.sessionTimeoutMs,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs,
    protocols: request.protocols,
    assignment: noBytes,
    joinToken: undefined,
    syncToken: undefined,
    isSyncPending: false,
    deadlineMs: Number.POSITIVE_INFINITY,
    isNew: true,
  };
}

/** Restores a member from the log, which contains only the metadata for the protocol that the group had chosen. */
export function restoredMember(value: GroupMemberValue, protocol: string | null, nowMs: number): Member {
  return {
    id: value.memberId,
    instanceId: value.instanceId ?? '',
    clientId: value.clientId,
    clientHost: value.clientHost,
    sessionTimeoutMs: value.sessionTimeoutMs,
    rebalanceTimeoutMs: value.rebalanceTimeoutMs,
    protocols: protocol === null ? [] : [{ name: protocol, metadata: value.subscription }],
    assignment: value.assignment,
    joinToken: undefined,
    syncToken: undefined,
    isSyncPending: false,
    deadlineMs: nowMs + value.sessionTimeoutMs,
    isNew: false,
  };
}

/**
 * The time at which the session expires. A member with a waiting request does not expire unless it is new, because a
 * new client may have died before it learned its member id.
 */
export function endOfMembership(member: Member): number {
  const isWaiting = member.joinToken !== undefined || member.syncToken !== undefined;
  return isWaiting && !member.isNew ? Number.POSITIVE_INFINITY : member.deadlineMs;
}

export function joinedMembers(members: Iterable<Member>, protocol: string): readonly JoinedMember[] {
  return [...members].map((one) => {
    return { memberId: one.id, instanceId: one.instanceId, metadata: metadataFor(one, protocol) };
  });
}

export function metadataFor(member: Member, protocol: string): Uint8Array {
  return member.protocols.find(({ name }) => name === protocol)?.metadata ?? noBytes;
}

export function sameProtocols(one: readonly GroupProtocol[], other: readonly GroupProtocol[]): boolean {
  return (
    one.length === other.length &&
    one.every(({ name, metadata }, i) => {
      const peer = other[i] as GroupProtocol;
      return name === peer.name && Buffer.compare(metadata, peer.metadata) === 0;
    })
  );
}

/** Protocols that all members support. */
export function commonProtocols(members: Iterable<Pick<Member, 'protocols'>>): ReadonlySet<string> {
  let common: Set<string> | undefined;
  for (const { protocols } of members) {
    const names = protocols.map(({ name }) => name);
    common = new Set(common === undefined ? names : names.filter((name) => common?.has(name)));
  }
  return common ?? new Set();
}

/**
 * Each member votes for its first protocol that all members support. In a tie, the protocol with the earliest vote
 * wins. Returns undefined if there is no common protocol.
 */
export function electProtocol(members: readonly Pick<Member, 'protocols'>[]): string | undefined {
  const candidates = commonProtocols(members);
  const votes = new Map<string, number>();
  for (const { protocols } of members) {
    const choice = protocols.find(({ name }) => candidates.has(name));
    if (choice !== undefined) votes.set(choice.name, (votes.get(choice.name) ?? 0) + 1);
  }
  let elected: string | undefined;
  for (const [name, count] of votes) {
    if (elected === undefined || count > (votes.get(elected) as number)) elected = name;
  }
  return elected;
}

/**
 * Whether `member` can replace `former` without a rebalance: it supports the group's protocol and subscribes to the
 * same topics. The owned partitions in its metadata may differ: a restarted client owns none.
 */
export function isSameToGroup(
  former: Member,
  member: Member,
  protocolType: string,
  protocol: string | undefined,
): boolean {
  if (protocol === undefined || !member.protocols.some(({ name }) => name === protocol)) return false;
  const [before, after] = [metadataFor(former, protocol), metadataFor(member, protocol)];
  if (Buffer.compare(before, after) === 0) return true;
  if (protocolType !== consumerProtocolType) return false;
  const [topicsBefore, topicsAfter] = [subscribedTopics(before), subscribedTopics(after)];
  if (topicsBefore === undefined || topicsAfter === undefined) return false;
  return topicsBefore.size === topicsAfter.size && [...topicsBefore].every((topic) => topicsAfter.has(topic));
}

export function memberValue(member: Member, protocol: string | null, assignment: Uint8Array): GroupMemberValue {
  return {
    memberId: member.id,
    instanceId: member.instanceId === '' ? null : member.instanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    sessionTimeoutMs: member.sessionTimeoutMs,
    subscription: protocol === null ? noBytes : metadataFor(member, protocol),
    assignment,
  };
}
