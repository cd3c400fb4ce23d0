import {
  consumerProtocolType,
  decodeSubscription,
  encodeAssignment,
  ProtocolError,
  type Subscription,
} from '@naru/kafka-protocol';
import type {
  Claim,
  Failed,
  GroupContext,
  GroupError,
  GroupSettings,
  Joined,
  JoinRequest,
  Synced,
  SyncRequest,
} from '../classic/group-types.ts';
import { commonProtocols } from '../classic/member.ts';
import type { ConsumerMemberValue } from '../records/consumer-group-values.ts';
import type { ConsumerGroupRecord } from '../records/group-record.ts';
import { type GroupMember, memberStates } from './group-state.ts';
import { noPartitions, type PartitionSet, partitionsById, partitionsByName } from './partition-set.ts';
import type { Caller, ServerAssignedGroup } from './server-assigned-group.ts';

/**
 * Members of the classic protocol in a server-assigned group. A group migrates one member at a time (KIP-848).
 *
 * The member's epoch is its generation. The group has no leader, and members do not wait for each other. Each JoinGroup
 * moves the member one step towards the target assignment, and the owned partitions in its subscription show which
 * partitions it has revoked. SyncGroup returns the partitions of that step. When the next step is possible, the
 * member's heartbeat fails with REBALANCE_IN_PROGRESS and the member rejoins.
 *
 * ```
 *   heartbeat: REBALANCE_IN_PROGRESS ──► revokes (eager: everything) ──► JoinGroup(owned) ──► SyncGroup ──► heartbeats
 *        ▲      cooperative, and had partitions to revoke: rejoins immediately ◄────┘                           │
 *        └── the epoch grew, topics changed, it has partitions to revoke, or partitions became free ◄───────────┘
 * ```
 */
export type ClassicDecision<Answer> =
  | { readonly ok: true; readonly records: readonly ConsumerGroupRecord[]; readonly answer: Answer }
  | Failed;

/** The maximum number of member ids that were issued (KIP-394) and have not joined yet. */
const pendingIdsMax = 10_000;

export function joinClassic(
  group: ServerAssignedGroup,
  request: JoinRequest,
  context: GroupContext,
  nowMs: number,
): ClassicDecision<Joined> {
  const error = joinError(group, request, context.settings);
  if (error !== undefined) return { ok: false, error: error };
  const subscription = subscriptionOf(request.protocols[0]?.metadata);
  if (subscription === undefined) return { ok: false, error: 'INCONSISTENT_GROUP_PROTOCOL' };
  const identified = memberIdOf(group, request, context, nowMs);
  if (!identified.ok) return identified;
  const { memberId } = identified;
  const caller = group.callerOf(memberId, request.instanceId);
  const metadata = metadataOf(request, subscription);
  group.extendSession(memberId, metadata, nowMs);
  group.deadlines.clear('join', memberId);
  group.deadlines.set('sync', memberId, nowMs + request.rebalanceTimeoutMs);
  const { records, current } = group.step(caller, metadata, ownedOf(group, caller, subscription));
  const answer: Joined = {
    ok: true,
    memberId,
    generation: current.epoch,
    protocolType: consumerProtocolType,
    protocol: nameOf(metadata),
    leader: '',
    skipAssignment: false,
    members: [],
  };
  return { ok: true, records, answer };
}

function joinError(group: ServerAssignedGroup, request: JoinRequest, settings: GroupSettings): GroupError | undefined {
  const { sessionTimeoutMs, memberId, instanceId } = request;
  if (sessionTimeoutMs < settings.sessionTimeoutMsMin || sessionTimeoutMs > settings.sessionTimeoutMsMax) {
    return 'INVALID_SESSION_TIMEOUT';
  }
  if (request.protocolType !== consumerProtocolType || request.protocols.length === 0) {
    return 'INCONSISTENT_GROUP_PROTOCOL';
  }
  if (group.isFullFor(memberId, instanceId)) return 'GROUP_MAX_SIZE_REACHED';
  // If the other members leave, the classic members must be able to continue as a classic group.
  const ownIds = [memberId, group.state.idOfInstance(instanceId)];
  const others = [...group.state.members.values()].filter(({ id }) => !ownIds.includes(id));
  const peers = others.flatMap(({ metadata }) => metadata.classic ?? []);
  return commonProtocols([...peers, request]).size > 0 ? undefined : 'INCONSISTENT_GROUP_PROTOCOL';
}

/**
 * Returns the id with which the member joins. A removed member must not rejoin under its old id, because it may still
 * hold partitions that now belong to other members, and its commits would be accepted again (G4). Only the ids of
 * current members and recently issued ids are therefore accepted.
 */
function memberIdOf(
  group: ServerAssignedGroup,
  { memberId, instanceId, clientId, admitWithoutMemberId, sessionTimeoutMs }: JoinRequest,
  { newMemberId }: GroupContext,
  nowMs: number,
): { readonly ok: true; readonly memberId: string } | Failed {
  for (const [id, untilMs] of group.pendingIds) if (untilMs <= nowMs) group.pendingIds.delete(id);
  if (memberId === '') {
    const id = newMemberId(instanceId === '' ? clientId : instanceId);
    if (instanceId !== '' || admitWithoutMemberId) return { ok: true, memberId: id };
    if (group.pendingIds.size >= pendingIdsMax) return { ok: false, error: 'GROUP_MAX_SIZE_REACHED' };
    group.pendingIds.set(id, nowMs + sessionTimeoutMs);
    return { ok: false, error: 'MEMBER_ID_REQUIRED', memberId: id };
  }
  if (instanceId === '' && group.pendingIds.delete(memberId)) return { ok: true, memberId };
  const error = group.identityError(memberId, instanceId) ?? classicError(group, memberId);
  return error === undefined ? { ok: true, memberId } : { ok: false, error: error };
}

function classicError(group: ServerAssignedGroup, memberId: string): 'UNKNOWN_MEMBER_ID' | undefined {
  return (group.state.members.get(memberId)?.metadata.classic ?? null) === null ? 'UNKNOWN_MEMBER_ID' : undefined;
}

export function subscriptionOf(metadata: Uint8Array | undefined): Subscription | undefined {
  try {
    return metadata === undefined ? undefined : decodeSubscription(metadata);
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

export function metadataOf(
  member: Omit<JoinRequest, 'memberId' | 'admitWithoutMemberId' | 'protocolType'>,
  { topics, rackId }: Subscription,
): ConsumerMemberValue {
  return {
    instanceId: member.instanceId === '' ? null : member.instanceId,
    rackId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: [...new Set(topics)].sort(),
    subscribedTopicRegex: null,
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    serverAssignor: null,
    classic: { sessionTimeoutMs: member.sessionTimeoutMs, protocols: [...member.protocols] },
  };
}

/**
 * The partitions that the member holds, or undefined if they are unknown. A JoinGroup that was retried after a lost
 * response, or overtaken by a later JoinGroup, has an old generation in its subscription (version 2 and later). Its
 * owned partitions omit the partitions assigned since then, which would be reassigned while still in use (G1).
 */
function ownedOf(group: ServerAssignedGroup, { before, former }: Caller, said: Subscription): PartitionSet | undefined {
  if (former !== undefined || before.current.epoch === 0) return noPartitions;
  if (said.generationId >= 0 && said.generationId !== before.current.epoch) return undefined;
  return partitionsById(said.ownedPartitions, group.catalog);
}

export function syncClassic(group: ServerAssignedGroup, request: SyncRequest, nowMs: number): ClassicDecision<Synced> {
  const { memberId, protocolType, protocol } = request;
  const error = claimError(group, request);
  if (error !== undefined) return { ok: false, error: error };
  const member = memberOf(group, memberId);
  const isOther =
    (protocolType !== '' && protocolType !== consumerProtocolType) ||
    (protocol !== '' && protocol !== nameOf(member.metadata));
  if (isOther) return { ok: false, error: 'INCONSISTENT_GROUP_PROTOCOL' };
  group.extendSession(memberId, member.metadata, nowMs);
  group.deadlines.clear('sync', memberId);
  const { current } = member;
  // A member with partitions to revoke must first learn of them from this response.
  if (group.reachableEpoch > current.epoch && current.state !== memberStates.unrevoked) {
    expectJoin(group, member, nowMs);
    return { ok: false, error: 'REBALANCE_IN_PROGRESS' };
  }
  const partitions = partitionsByName(current.assigned, group.catalog);
  // All versions have this layout, and all clients accept the oldest.
  const assignment = encodeAssignment({ partitions, userData: null }, 0);
  const answer: Synced = {
    ok: true,
    protocolType: consumerProtocolType,
    protocol: nameOf(member.metadata),
    assignment,
  };
  return { ok: true, records: [], answer };
}

/** Returns undefined when the member has nothing to do. */
export function heartbeatClassic(group: ServerAssignedGroup, claim: Claim, nowMs: number): GroupError | undefined {
  const error = claimError(group, claim);
  if (error !== undefined && error !== 'REBALANCE_IN_PROGRESS') return error;
  const member = memberOf(group, claim.memberId);
  group.extendSession(claim.memberId, member.metadata, nowMs);
  if (error !== undefined) return error;
  if (!hasNextStep(group, member)) return undefined;
  expectJoin(group, member, nowMs);
  return 'REBALANCE_IN_PROGRESS';
}

function hasNextStep(group: ServerAssignedGroup, { current, target }: GroupMember): boolean {
  if (group.reachableEpoch > current.epoch || current.state === memberStates.unrevoked || group.isOutdated) return true;
  const isFree = (partition: string): boolean => group.state.ownerOf(partition) === undefined;
  return current.state === memberStates.unreleased && [...target].some(isFree);
}

/**
 * The member must rejoin within its rebalance timeout even if it sends heartbeats, because other members are waiting
 * for its partitions.
 */
function expectJoin(group: ServerAssignedGroup, { id, metadata }: GroupMember, nowMs: number): void {
  if (!group.deadlines.has('join', id)) group.deadlines.set('join', id, nowMs + metadata.rebalanceTimeoutMs);
}

function claimError(group: ServerAssignedGroup, claim: Claim): GroupError | undefined {
  const error = group.identityError(claim.memberId, claim.instanceId) ?? classicError(group, claim.memberId);
  return error ?? (group.checkClaim(claim) as GroupError | undefined);
}

function memberOf(group: ServerAssignedGroup, id: string): GroupMember {
  return group.state.members.get(id) as GroupMember;
}

/** The member's first protocol. No group leader computes the assignment, so the protocol matters only to the member. */
function nameOf({ classic }: ConsumerMemberValue): string {
  return classic?.protocols[0]?.name ?? '';
}
