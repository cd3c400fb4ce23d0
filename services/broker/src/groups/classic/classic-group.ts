import { assert } from '@naru/runtime';
import type { GroupMetadataValue } from '../records/group-metadata-value.ts';
import type {
  Claim,
  GroupContext,
  GroupEffect,
  GroupError,
  GroupState,
  JoinRequest,
  SyncRequest,
  Token,
  Written,
} from './group-types.ts';
import { joinError } from './join-error.ts';
import { endOfMembership, isSameToGroup, type Member, newMember, sameProtocols } from './member.ts';
import { Membership } from './membership.ts';
import { NextDeadline } from './next-deadline.ts';
import { Outbox } from './outbox.ts';
import { Rebalance } from './rebalance.ts';

/**
 * The deadline of a new member whose first JoinGroup is waiting, because its client may have died. Kafka uses the same
 * value.
 */
const newMemberJoinTimeoutMs = 300_000;
/** The maximum number of member ids that were issued (KIP-394) and have not joined yet. */
const pendingIdsMax = 10_000;
const never = Number.POSITIVE_INFINITY;

/**
 * One consumer group in Kafka's classic protocol, as a state machine without clocks, disks or promises. Each event
 * returns effects.
 *
 * ```
 * Empty ──join──► PreparingRebalance ──all joined──► CompletingRebalance ──assigned, durable──► Stable
 *   ▲                 │    ▲                                │                                     │
 *   └───no members────┘    └────── join, leave, an expired session, a missing SyncGroup ──────────┘
 * ```
 *
 * This class handles joins, heartbeats and leaves. `Rebalance` creates the generations. See row 49.
 */
export class ClassicGroup {
  readonly id: string;
  readonly #context: GroupContext;
  readonly #members = new Membership();
  /** Member ids that were issued and have not joined yet, with their expiry times. */
  readonly #pendingIds = new Map<string, number>();
  readonly #out = new Outbox();
  readonly #deadline = new NextDeadline();
  readonly #rebalance: Rebalance;

  constructor(id: string, context: GroupContext) {
    this.id = id;
    this.#context = context;
    const parts = { members: this.#members, pendingIds: this.#pendingIds, out: this.#out, deadline: this.#deadline };
    this.#rebalance = new Rebalance({ context, ...parts });
  }

  /**
   * Restores the group from the log and restarts all sessions. If the generation was only reserved, its members must
   * rejoin.
   */
  static restore(id: string, value: GroupMetadataValue, context: GroupContext, nowMs: number): ClassicGroup {
    const group = new ClassicGroup(id, context);
    group.#rebalance.restore(value, nowMs);
    group.#refreshNextDeadline();
    return group;
  }

  get state(): GroupState {
    return this.#rebalance.state;
  }

  /** The state that tools show. */
  get name(): GroupState {
    return this.#rebalance.state;
  }

  get generation(): number {
    return this.#rebalance.generation.number;
  }

  get protocolType(): string {
    return this.#rebalance.generation.protocolType;
  }

  get protocol(): string | undefined {
    return this.#rebalance.generation.protocol;
  }

  get leader(): string | undefined {
    return this.#rebalance.generation.leader;
  }

  get members(): Iterable<Readonly<Member>> {
    return this.#members;
  }

  get membersCount(): number {
    return this.#members.size;
  }

  get pendingIds(): ReadonlyMap<string, number> {
    return this.#pendingIds;
  }

  /** A static member is also found by its instance id. */
  memberOf(memberId: string, instanceId = ''): Readonly<Member> | undefined {
    return this.#members.find(this.#members.idOfInstance(instanceId) ?? memberId);
  }

  /** The group has no members, no pending member ids and no generation to remember. */
  get isBlank(): boolean {
    return this.#rebalance.state === 'Empty' && this.#rebalance.generation.number === 0 && this.#pendingIds.size === 0;
  }

  /** The group has no members, so a server-assigned group may replace it, which invalidates pending member ids. */
  get isEmpty(): boolean {
    return this.#rebalance.state === 'Empty';
  }

  /** `tick` has nothing to do before this time. */
  get nextDeadlineMs(): number {
    return this.#deadline.atMs;
  }

  /** Topics that members subscribe to; undefined when the metadata cannot be read. */
  get subscribedTopics(): ReadonlySet<string> | undefined {
    return this.#members.subscribedTopics(this.#rebalance.generation.protocolType);
  }

  // Joining.

  join(request: JoinRequest, token: Token, nowMs: number): readonly GroupEffect[] {
    const error = this.#joinError(request);
    if (error !== undefined) this.#out.answerJoin(token, { ok: false, error: error });
    else if (request.memberId === '') this.#joinWithoutId(request, token, nowMs);
    else this.#joinWithId(request, token, nowMs);
    return this.#out.take();
  }

  #joinError(request: JoinRequest): GroupError | undefined {
    if (this.#rebalance.state === 'Dead') return 'NOT_COORDINATOR';
    const group = {
      members: this.#members,
      pendingIds: this.#pendingIds,
      protocolType: this.#rebalance.generation.protocolType,
    };
    return joinError({ request, settings: this.#context.settings, ...group });
  }

  #joinWithoutId(request: JoinRequest, token: Token, nowMs: number): void {
    const { newMemberId } = this.#context;
    if (request.instanceId !== '') {
      const id = newMemberId(request.instanceId);
      const currentId = this.#members.idOfInstance(request.instanceId);
      if (currentId === undefined) this.#admit(id, request, token, nowMs);
      else this.#replaceStatic(this.#members.get(currentId), id, request, token, nowMs);
      return;
    }
    const id = newMemberId(request.clientId);
    if (request.admitWithoutMemberId) {
      this.#admit(id, request, token, nowMs);
    } else if (this.#pendingIds.size >= pendingIdsMax) {
      this.#out.answerJoin(token, { ok: false, error: 'GROUP_MAX_SIZE_REACHED' });
    } else {
      // With the handshake, a client that dies between the two requests leaves no member that the others must wait for
      // (KIP-394).
      this.#pendingIds.set(id, this.#deadline.by(nowMs + request.sessionTimeoutMs));
      this.#out.answerJoin(token, { ok: false, error: 'MEMBER_ID_REQUIRED', memberId: id });
    }
  }

  #joinWithId(request: JoinRequest, token: Token, nowMs: number): void {
    const { memberId, instanceId } = request;
    if (instanceId === '' && this.#pendingIds.delete(memberId)) {
      this.#admit(memberId, request, token, nowMs);
      return;
    }
    const error = this.#members.identityError(memberId, instanceId);
    if (error === undefined) this.#rejoin(this.#members.get(memberId), request, token, nowMs);
    else this.#out.answerJoin(token, { ok: false, error: error });
  }

  #admit(id: string, request: JoinRequest, token: Token, nowMs: number): void {
    if (this.#members.size === 0) this.#rebalance.generation.protocolType = request.protocolType;
    const member = newMember(id, request);
    member.joinToken = token;
    member.deadlineMs = this.#deadline.by(nowMs + newMemberJoinTimeoutMs);
    this.#members.add(member);
    this.#rebalance.memberAdded();
    this.#rebalance.membersChanged(nowMs);
  }

  #rejoin(member: Member, request: JoinRequest, token: Token, nowMs: number): void {
    const isChanged = !sameProtocols(member.protocols, request.protocols);
    this.#updateMember(member, request, nowMs);
    switch (this.#rebalance.state) {
      case 'PreparingRebalance':
        this.#out.waitInJoin(member, token);
        this.#rebalance.tryCompleteJoin(nowMs);
        return;
      case 'CompletingRebalance':
        // The client is retrying. Its response was lost, or will be sent together with the responses of the other
        // members.
        if (isChanged) this.#startRebalance(member, token, nowMs);
        else if (this.#rebalance.isReserving) this.#out.waitInJoin(member, token);
        else this.#out.answerJoin(token, this.#rebalance.joined(member));
        return;
      case 'Stable':
        if (isChanged || member.id === this.#rebalance.generation.leader) this.#startRebalance(member, token, nowMs);
        else this.#out.answerJoin(token, this.#rebalance.joined(member));
        return;
      case 'Empty':
      case 'Dead':
        this.#out.answerJoin(token, { ok: false, error: 'UNKNOWN_MEMBER_ID' });
        return;
    }
  }

  #startRebalance(member: Member, token: Token, nowMs: number): void {
    this.#out.waitInJoin(member, token);
    this.#rebalance.prepareRebalance(nowMs);
  }

  #updateMember(member: Member, request: JoinRequest, nowMs: number): void {
    member.clientId = request.clientId;
    member.clientHost = request.clientHost;
    member.sessionTimeoutMs = request.sessionTimeoutMs;
    member.rebalanceTimeoutMs = request.rebalanceTimeoutMs;
    member.protocols = request.protocols;
    this.#deadline.extendSession(member, nowMs);
  }

  /**
   * A static member has rejoined with a new id (KIP-345). Its previous id is fenced, and this is written to the log
   * before the response is sent (row 52):
   * 1. Instance i owns partition p as member m1, and hangs.
   * 2. Instance i is started elsewhere and joins, so m2 replaces m1.
   * 3. Without the write, a new coordinator would load m1, and both m1 and m2 would be assigned p.
   */
  #replaceStatic(former: Member, id: string, request: JoinRequest, token: Token, nowMs: number): void {
    this.#out.answerWaiting(former, 'FENCED_INSTANCE_ID');
    const member = newMember(id, request);
    member.assignment = former.assignment;
    member.isNew = false;
    const isSame = isSameToGroup(
      former,
      member,
      this.#rebalance.generation.protocolType,
      this.#rebalance.generation.protocol,
    );
    this.#members.replace(former, member);
    this.#deadline.extendSession(member, nowMs);
    this.#out.waitInJoin(member, token);
    if (this.#rebalance.generation.leader === former.id) this.#rebalance.generation.leader = id;
    switch (this.#rebalance.state) {
      case 'Stable':
        if (isSame) this.#rebalance.fence(id);
        else this.#rebalance.prepareRebalance(nowMs);
        return;
      case 'CompletingRebalance':
        this.#rebalance.prepareRebalance(nowMs);
        return;
      case 'PreparingRebalance':
        this.#rebalance.tryCompleteJoin(nowMs);
        return;
      case 'Empty':
      case 'Dead':
        assert(false, 'a group with members is neither Empty nor Dead');
    }
  }

  // Assignments.

  sync(request: SyncRequest, token: Token, nowMs: number): readonly GroupEffect[] {
    const error = this.#syncError(request);
    if (error !== undefined) {
      this.#out.answerSync(token, { ok: false, error: error });
      return this.#out.take();
    }
    const member = this.#members.get(request.memberId);
    this.#deadline.extendSession(member, nowMs);
    member.isSyncPending = false;
    if (this.#rebalance.state === 'Stable') {
      this.#out.answerSync(token, this.#rebalance.synced(member));
    } else {
      this.#out.refuseSyncOf(member, 'REBALANCE_IN_PROGRESS');
      member.syncToken = token;
      if (member.id === this.#rebalance.generation.leader) this.#rebalance.assign(request.assignments);
    }
    return this.#out.take();
  }

  #syncError(request: SyncRequest): GroupError | undefined {
    const error = this.#claimError(request);
    if (error !== undefined) return error;
    if (this.#rebalance.state === 'PreparingRebalance' || this.#rebalance.isReserving) return 'REBALANCE_IN_PROGRESS';
    const { protocolType, protocol } = request;
    const isOther =
      (protocolType !== '' && protocolType !== this.#rebalance.generation.protocolType) ||
      (protocol !== '' && protocol !== this.#rebalance.generation.protocol);
    return isOther ? 'INCONSISTENT_GROUP_PROTOCOL' : undefined;
  }

  /** Reports the result of a write. Tickets of an abandoned rebalance are ignored. */
  written(ticket: number, outcome: Written, nowMs: number): readonly GroupEffect[] {
    this.#rebalance.written(ticket, outcome, nowMs);
    return this.#out.take();
  }

  // Heartbeats, commits, leaving.

  /** Returns undefined when the member has nothing to do. */
  heartbeat(claim: Claim, nowMs: number): GroupError | undefined {
    // The member has joined the generation that is being written, and its heartbeat names the previous generation. That
    // generation has ended, but the member is still in the group.
    const isJoining = this.#rebalance.isReserving && this.#members.find(claim.memberId)?.joinToken !== undefined;
    const known = isJoining ? this.#members.identityError(claim.memberId, claim.instanceId) : this.#claimError(claim);
    if (known !== undefined) return known;
    const member = this.#members.get(claim.memberId);
    member.report = claim.report;
    this.#deadline.extendSession(member, nowMs);
    return isJoining || this.#rebalance.state === 'PreparingRebalance' ? 'REBALANCE_IN_PROGRESS' : undefined;
  }

  /** Restarts the member's session after the response to a request that it sent while the group was server-assigned. */
  extendSession(memberId: string, nowMs: number): void {
    const member = this.#members.find(memberId);
    if (member !== undefined) this.#deadline.extendSession(member, nowMs);
  }

  /** Returns undefined for a current member of the current generation. Does not extend the session. */
  checkClaim(claim: Claim): GroupError | undefined {
    return this.#claimError(claim);
  }

  /** Returns no error when the member was removed, or its id was only pending. */
  leave(memberId: string, instanceId: string, nowMs: number): { error?: GroupError; effects: readonly GroupEffect[] } {
    if (this.#rebalance.state === 'Dead') return { error: 'NOT_COORDINATOR', effects: [] };
    if (this.#pendingIds.delete(memberId)) {
      this.#rebalance.tryCompleteJoin(nowMs);
      return { effects: this.#out.take() };
    }
    const id = memberId === '' ? (this.#members.idOfInstance(instanceId) ?? '') : memberId;
    const error = this.#members.identityError(id, instanceId);
    if (error !== undefined) return { error, effects: [] };
    this.#drop(this.#members.get(id), nowMs);
    return { effects: this.#out.take() };
  }

  #drop(member: Member, nowMs: number): void {
    this.#out.answerWaiting(member, 'UNKNOWN_MEMBER_ID');
    this.#rebalance.remove(member);
    this.#rebalance.membersChanged(nowMs);
  }

  /**
   * Checks whether an offset commit may be written (G4). A commit without a generation comes from outside the group,
   * and is rejected while the group has members because the commits would overwrite each other. Such a commit may still
   * have a member id, because librdkafka's consumers generate one at startup even with manual assignment.
   */
  checkCommit(claim: Claim, nowMs: number): GroupError | undefined {
    if (this.#rebalance.state === 'Dead') return 'NOT_COORDINATOR';
    if (claim.generation < 0 && this.#members.size === 0) return undefined;
    if (this.isBlank && claim.generation >= 0) return 'ILLEGAL_GENERATION';
    const error = this.#claimError(claim);
    if (error !== undefined) return error;
    // The partitions are about to be reassigned, so a commit from the previous owner may arrive too late.
    if (this.#rebalance.state === 'CompletingRebalance') return 'REBALANCE_IN_PROGRESS';
    this.#deadline.extendSession(this.#members.get(claim.memberId), nowMs);
    return undefined;
  }

  // Time.

  tick(nowMs: number): readonly GroupEffect[] {
    if (nowMs < this.#deadline.atMs || this.#rebalance.state === 'Dead') return [];
    for (const [id, deadlineMs] of [...this.#pendingIds]) if (deadlineMs <= nowMs) this.#pendingIds.delete(id);
    for (const member of [...this.#members]) {
      // Removing another member may have completed the rebalance, which may have removed this member.
      if (this.#members.find(member.id) === member && endOfMembership(member) <= nowMs) this.#drop(member, nowMs);
    }
    for (const member of this.#rebalance.tick(nowMs)) {
      if (this.#members.find(member.id) === member) this.#drop(member, nowMs);
    }
    this.#refreshNextDeadline();
    return this.#out.take();
  }

  #refreshNextDeadline(): void {
    let next = this.#rebalance.nextDeadlineMs;
    for (const deadlineMs of this.#pendingIds.values()) next = Math.min(next, deadlineMs);
    for (const member of this.#members) next = Math.min(next, endOfMembership(member));
    this.#deadline.set(next);
  }

  // Closing.

  /**
   * Closes the group because this broker is no longer its coordinator, or because the group was deleted or replaced by
   * a server-assigned group. Waiting requests fail with `error`, and later requests are rejected.
   */
  end(error: 'NOT_COORDINATOR' | 'UNKNOWN_MEMBER_ID' | 'REBALANCE_IN_PROGRESS'): readonly GroupEffect[] {
    for (const member of this.#members) this.#out.answerWaiting(member, error);
    this.#rebalance.end();
    this.#deadline.set(never);
    return this.#out.take();
  }

  #claimError({ memberId, instanceId, generation }: Claim): GroupError | undefined {
    if (this.#rebalance.state === 'Dead') return 'NOT_COORDINATOR';
    const error = this.#members.identityError(memberId, instanceId);
    if (error !== undefined) return error;
    return generation === this.#rebalance.generation.number ? undefined : 'ILLEGAL_GENERATION';
  }
}
