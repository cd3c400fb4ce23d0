import { isDeepStrictEqual } from 'node:util';
import { runAtOnce, type Steps } from '@naru/runtime';
import type { Claim } from '../classic/group-types.ts';
import type { ConsumerMemberValue } from '../records/consumer-group-values.ts';
import type { ConsumerGroupRecord } from '../records/group-record.ts';
import {
  awayEpoch,
  type CurrentAssignment,
  currentRecord,
  type GroupMember,
  memberRecord,
  memberStates,
  noMetadata,
  nothingAssigned,
  ServerAssignedGroupState,
  targetRecord,
} from './group-state.ts';
import {
  type Decision,
  type HeartbeatResponse,
  type MemberHeartbeat,
  nextGroupEpoch,
  type ServerAssignedGroupError,
  type ServerAssignedGroupSettings,
  type ServerAssignedStateName,
  timesOf,
} from './group-types.ts';
import { MemberDeadlines } from './member-deadlines.ts';
import {
  isSameSet,
  isSubset,
  type NamedPartition,
  noPartitions,
  type PartitionSet,
  partitionKey,
} from './partition-set.ts';
import type { PatternMatches } from './pattern-matches.ts';
import { reconcile } from './reconciliation.ts';
import { outdatedHash, type Resolved, smallGroup, TargetAssignments } from './target-assignment.ts';
import type { TopicCatalog } from './topic-catalog.ts';
import { isCostly, topicPattern } from './topic-pattern.ts';

/**
 * The state of a member before its step, and the previous incarnation of the static member that it replaces (row 52).
 */
export interface Caller {
  readonly before: GroupMember;
  readonly former?: GroupMember;
}

/** The records that precede a member's reconciliation, and what it then converges on. */
interface Aim {
  readonly records: readonly ConsumerGroupRecord[];
  readonly target: PartitionSet;
  readonly targetEpoch: number;
}

const unknownMember = { metadata: noMetadata, target: noPartitions, current: nothingAssigned };
const leaveEpoch = -1;

/**
 * A server-assigned group (KIP-848), as a state machine without clocks, disks or promises. Each event returns records.
 * The group changes only when the caller applies the records after appending them to the log, and the response is sent
 * when they are replicated. The next coordinator therefore knows the content of every response (G2, G8).
 *
 * There are three epochs. The group epoch is incremented when members, subscriptions or topics change. The next
 * heartbeat of any member computes the target assignment for that epoch. Each member converges on the target
 * independently (`reconcile`), and its member epoch follows. Commits contain the member epoch, so that a removed member
 * is rejected (G4).
 *
 * The heartbeats of a large group only mark the target as outdated. The caller then runs `assign`, which starts another
 * epoch for all changes together.
 *
 * Deadlines are not stored in the log, so all sessions restart when a coordinator loads the group.
 */
export class ServerAssignedGroup {
  readonly id: string;
  readonly state = new ServerAssignedGroupState();
  readonly catalog: TopicCatalog;
  readonly deadlines = new MemberDeadlines();
  /** Member ids that were issued to classic members (KIP-394) and have not joined yet, with their expiry times. */
  readonly pendingIds = new Map<string, number>();
  readonly #settings: ServerAssignedGroupSettings;
  readonly #targets: TargetAssignments;
  /** The sequence of each member's last heartbeat. */
  readonly #sequences = new Map<string, number>();
  /** Incremented when a member changes, joins or leaves. */
  #membersVersion = 0;
  /** The last hash of the stored members, with the versions of the members and topics that it was computed for. */
  #hashed: { readonly members: number; readonly topics: number; readonly hash: number } | undefined;

  constructor(id: string, settings: ServerAssignedGroupSettings, catalog: TopicCatalog) {
    this.id = id;
    this.catalog = catalog;
    this.#settings = settings;
    this.#targets = new TargetAssignments(settings.assignors, catalog);
  }

  /** Restores the group from the log. All sessions restart. */
  static restore(
    id: string,
    records: readonly ConsumerGroupRecord[],
    settings: ServerAssignedGroupSettings,
    catalog: TopicCatalog,
    nowMs: number,
  ): ServerAssignedGroup {
    const group = new ServerAssignedGroup(id, settings, catalog);
    group.apply(records, nowMs);
    for (const { id: memberId, metadata } of group.state.members.values())
      group.extendSession(memberId, metadata, nowMs);
    return group;
  }

  get name(): ServerAssignedStateName {
    const { members, epoch, targetEpoch } = this.state;
    if (members.size === 0) return 'Empty';
    if (epoch > targetEpoch) return 'Assigning';
    const isStable = ({ current }: GroupMember): boolean =>
      current.state === memberStates.stable && current.epoch === targetEpoch;
    return [...members.values()].every(isStable) ? 'Stable' : 'Reconciling';
  }

  get membersCount(): number {
    return this.state.members.size;
  }

  get assignor(): string {
    return this.#targets.assignorOf([...this.state.members.values()].map(({ metadata }) => metadata)).name;
  }

  /** Undefined while a pattern has not been matched. In a large group, it includes the topics hidden from a pattern. */
  get subscribedTopics(): ReadonlySet<string> | undefined {
    const members = this.#membersWithout([]);
    if (this.#isSmall()) return runAtOnce(this.#targets.resolve(members)).topics;
    const lists = [
      ...members.map(({ metadata }) => metadata.subscribedTopicNames),
      ...this.patterns.map(({ topics }) => topics),
    ];
    const topics = new Set<string>();
    for (const list of lists) for (const topic of list ?? []) topics.add(topic);
    return lists.includes(undefined) ? undefined : topics;
  }

  get patterns(): readonly PatternMatches[] {
    return [...new Set(this.#membersWithout([]).flatMap((one) => this.#targets.subscriptions.patternOf(one) ?? []))];
  }

  /** `tick` has nothing to do before this time. */
  get nextDeadlineMs(): number {
    return this.deadlines.nextMs;
  }

  /** Called with records that were appended to the log or read from it. */
  apply(records: readonly ConsumerGroupRecord[], nowMs: number): void {
    for (const record of records) {
      this.state.apply(record);
      if (record.kind === 'consumer-member') this.#membersVersion++;
      if ('member' in record) this.#watchRevocation(record.member, nowMs);
    }
  }

  #watchRevocation(id: string, nowMs: number): void {
    const member = this.state.members.get(id);
    if (member?.current.state !== memberStates.unrevoked) this.deadlines.clear('revocation', id);
    else if (!this.deadlines.has('revocation', id)) {
      this.deadlines.set('revocation', id, nowMs + member.metadata.rebalanceTimeoutMs);
    }
  }

  // Heartbeats.

  heartbeat(request: MemberHeartbeat, nowMs: number): Decision<HeartbeatResponse> {
    const error = this.#heartbeatError(request);
    if (error !== undefined) return { ok: false, error: error };
    const found = this.callerOf(request.memberId, request.instanceId);
    const caller = request.memberEpoch === 0 ? restarted(found) : found;
    const { before } = caller;
    const metadata = updated(before.metadata, request);
    this.extendSession(request.memberId, metadata, nowMs);
    this.#sequences.set(request.memberId, request.sequence);
    if (this.#targets.subscriptions.setView(request.memberId, request.view)) this.#membersVersion++;
    // A delayed heartbeat from an earlier epoch does not contain the partitions that were assigned since. They must not
    // count as revoked.
    const isOwnEpoch = request.memberEpoch === before.current.epoch || request.memberEpoch === 0;
    const { records, current } = this.step(caller, metadata, isOwnEpoch ? request.owned : undefined);
    const hasChanges =
      request.memberEpoch === 0 ||
      request.repeatsAssignment ||
      !isSameSet(current.assigned, before.current.assigned) ||
      (request.owned !== undefined && !isSameSet(request.owned, current.assigned));
    const assignment = hasChanges ? current.assigned : undefined;
    return { ok: true, records, answer: { memberId: before.id, memberEpoch: current.epoch, assignment } };
  }

  /**
   * Computes the next step of a member of either protocol, and returns the records and the member's new assignment.
   * `owned` holds the partitions that the member reports as owned, or is undefined if the request does not contain
   * them.
   */
  step(
    { before, former }: Caller,
    metadata: ConsumerMemberValue,
    owned: PartitionSet | undefined,
  ): { readonly records: readonly ConsumerGroupRecord[]; readonly current: CurrentAssignment } {
    const member = { ...before, metadata };
    const isNew = before.metadata === unknownMember.metadata;
    const isMoved = isNew || former !== undefined;
    const records: ConsumerGroupRecord[] = [];
    if (former !== undefined) {
      records.push(...this.#tombstones(former.id), targetRecord(this.id, member.id, member.target));
    }
    if (isMoved || !isDeepStrictEqual(before.metadata, metadata)) records.push(memberRecord(this.id, member));
    const aim = this.#aimOf(member, former, isNew || !isSameSubscription(before.metadata, metadata));
    records.push(...aim.records);
    const current = reconcile({
      current: member.current,
      target: aim.target,
      targetEpoch: aim.targetEpoch,
      owned,
      isFree: (partition) => [undefined, member.id, former?.id].includes(this.state.ownerOf(partition)),
    });
    const written = this.state.members.get(member.id)?.current;
    if (current !== written) records.push(currentRecord(this.id, member.id, current));
    return { records, current };
  }

  #heartbeatError(request: MemberHeartbeat): ServerAssignedGroupError | undefined {
    const { memberId, memberEpoch, instanceId, assignor, topicPattern: pattern, sequence } = request;
    const { assignors } = this.#settings;
    // The member's next heartbeat has overtaken this one, so its partitions may be outdated.
    if (sequence !== 0 && sequence < (this.#sequences.get(memberId) ?? 0)) return 'STALE_MEMBER_EPOCH';
    if (assignor !== undefined && assignor !== '' && !assignors.includes(assignor)) return 'UNSUPPORTED_ASSIGNOR';
    // The caller checks a costly pattern.
    const isChecked = !pattern || this.hasPattern(request) || isCostly(pattern);
    if (!isChecked && topicPattern(pattern) === undefined) return 'INVALID_REGULAR_EXPRESSION';
    if (memberEpoch !== 0) return this.#epochError(request);
    const holderId = instanceId === '' ? undefined : this.state.idOfInstance(instanceId);
    const holder = this.state.members.get(holderId ?? '');
    // Classic members do not leave when they stop, so they are replaced immediately, as in a classic group (KIP-345).
    const isHeld = holder !== undefined && holder.metadata.classic === null && holder.current.epoch !== awayEpoch;
    if (isHeld && holderId !== memberId) return 'UNRELEASED_INSTANCE_ID';
    return this.isFullFor(memberId, instanceId) ? 'GROUP_MAX_SIZE_REACHED' : undefined;
  }

  /** Whether the heartbeat repeats the member's pattern. */
  hasPattern({ memberId, topicPattern: pattern }: MemberHeartbeat): boolean {
    return this.state.members.get(memberId)?.metadata.subscribedTopicRegex === pattern;
  }

  /** A static member that replaces its previous incarnation does not increase the group size. */
  isFullFor(memberId: string, instanceId: string): boolean {
    const { state } = this;
    const hasPlace = state.members.has(memberId) || state.idOfInstance(instanceId) !== undefined;
    return !hasPlace && state.members.size >= this.#settings.membersMax;
  }

  /**
   * Checks the member epoch. The previous epoch is also accepted, because the response with the current epoch may have
   * been lost.
   */
  #epochError({ memberId, memberEpoch, instanceId, owned }: MemberHeartbeat): ServerAssignedGroupError | undefined {
    const error = this.identityError(memberId, instanceId);
    if (error !== undefined) return error;
    const { current, metadata } = this.#member(memberId);
    if (metadata.classic !== null) return 'UNKNOWN_MEMBER_ID';
    if (memberEpoch === current.epoch) return undefined;
    const isBehind = memberEpoch < current.epoch && memberEpoch === current.previousEpoch;
    return isBehind && (owned === undefined || isSubset(owned, current.assigned)) ? undefined : 'FENCED_MEMBER_EPOCH';
  }

  identityError(memberId: string, instanceId: string): 'UNKNOWN_MEMBER_ID' | 'FENCED_INSTANCE_ID' | undefined {
    const holderId = instanceId === '' ? undefined : this.state.idOfInstance(instanceId);
    if (holderId !== undefined && holderId !== memberId) return 'FENCED_INSTANCE_ID';
    return this.state.members.has(memberId) ? undefined : 'UNKNOWN_MEMBER_ID';
  }

  callerOf(memberId: string, instanceId: string): Caller {
    const known = this.state.members.get(memberId);
    if (known !== undefined) return { before: known };
    const former = this.state.members.get(this.state.idOfInstance(instanceId) ?? '');
    if (former === undefined) return { before: { ...unknownMember, id: memberId } };
    const current = { ...nothingAssigned, assigned: former.current.assigned };
    return { before: { ...former, id: memberId, current }, former };
  }

  // The target assignment.

  /** Whether the caller must run `assign`. */
  get needsAssignment(): boolean {
    return !this.#isCurrent && !this.#isSmall();
  }

  /** The latest epoch to which a step can lead a member without starting a new one. */
  get reachableEpoch(): number {
    return this.needsAssignment ? this.state.targetEpoch : this.state.epoch;
  }

  /** The next step of any member would start an epoch, because the subscribed topics have changed. */
  get isOutdated(): boolean {
    return !this.#isCurrent && this.#isSmall() && runAtOnce(this.#resolve()).hash !== this.state.metadataHash;
  }

  /**
   * Computes the target for the present members. The records must be applied without a further yield. If members have
   * changed meanwhile, the target is still used, so that it advances while they keep changing.
   */
  *assign(): Steps<readonly ConsumerGroupRecord[]> {
    const { state } = this;
    const { epoch, targetEpoch, metadataHash } = state;
    const resolved = yield* this.#resolve();
    if (epoch === targetEpoch && resolved.hash === metadataHash) return [];
    const targets = yield* this.#targets.compute(resolved);
    if (state.targetEpoch !== targetEpoch || state.members.size === 0) return [];
    const isComplete =
      state.epoch === epoch && resolved.subscribers.every(({ memberId }) => state.members.has(memberId));
    const next = nextGroupEpoch(state.epoch);
    const remaining = [...targets].filter(([id]) => state.members.has(id));
    return [
      this.#epochRecord(next, isComplete ? resolved.hash : outdatedHash),
      ...this.#targetRecords(remaining, next),
    ];
  }

  #aimOf(member: GroupMember, former: GroupMember | undefined, isChanged: boolean): Aim {
    const { epoch, targetEpoch, metadataHash } = this.state;
    const { target, current } = member;
    const unchanged = { records: [], target, targetEpoch: Math.max(targetEpoch, current.epoch) };
    if (!isChanged && this.#isCurrent) return unchanged;
    const members = () => [...this.#membersWithout([member.id, former?.id]), member];
    if (!this.#isSmall(members)) {
      const isJoining = current.epoch <= 0;
      if (!isChanged && !(isJoining && epoch !== targetEpoch)) return unchanged;
      // A member that was removed must not return to an epoch in which it held other partitions (G4).
      const next = nextGroupEpoch(epoch);
      return {
        ...unchanged,
        records: [this.#epochRecord(next, outdatedHash)],
        ...(isJoining && { targetEpoch: next }),
      };
    }
    const resolved = runAtOnce(isChanged ? this.#targets.resolve(members()) : this.#resolve(members()));
    const next = isChanged || resolved.hash !== metadataHash ? nextGroupEpoch(epoch) : epoch;
    if (next === targetEpoch) return unchanged;
    const targets = runAtOnce(this.#targets.compute(resolved));
    const started = next === epoch ? [] : [this.#epochRecord(next, resolved.hash)];
    const records = [...started, ...this.#targetRecords([...targets], next)];
    return { records, target: targets.get(member.id) ?? target, targetEpoch: next };
  }

  /** `members` must have the stored subscriptions. While permissions are unknown, the stored hash stays valid. */
  *#resolve(members = this.#membersWithout([])): Steps<Resolved> {
    const { metadataHash } = this.state;
    const versions = { members: this.#membersVersion, topics: this.catalog.version };
    const isUnknown = members.some((member) => this.#targets.subscriptions.isUnknown(member));
    const isMatched = this.patterns.every(({ isCostly, isCurrent }) => isCurrent || !isCostly);
    const resolved = yield* this.#targets.resolve(members);
    const hash = isUnknown && metadataHash !== outdatedHash ? metadataHash : resolved.hash;
    if (isMatched) this.#hashed = { ...versions, hash };
    return { ...resolved, hash };
  }

  /** The target is known to match the members and the topics. */
  get #isCurrent(): boolean {
    const [hashed, { epoch, targetEpoch, metadataHash }] = [this.#hashed, this.state];
    const isValid = hashed?.members === this.#membersVersion && hashed.topics === this.catalog.version;
    return isValid && hashed.hash === metadataHash && epoch === targetEpoch;
  }

  #isSmall(members: () => Iterable<GroupMember> = () => this.state.members.values()): boolean {
    const { smallGroupMembersMax = smallGroup.membersMax } = this.#settings;
    return this.membersCount <= smallGroupMembersMax && this.#targets.isCheap(members());
  }

  #epochRecord(epoch: number, metadataHash: number): ConsumerGroupRecord {
    return { kind: 'consumer-group', group: this.id, value: { epoch, metadataHash } };
  }

  #targetRecords(targets: readonly [string, PartitionSet][], assignmentEpoch: number): readonly ConsumerGroupRecord[] {
    const changed = targets.map(([id, target]) => targetRecord(this.id, id, target));
    return [...changed, { kind: 'target-epoch', group: this.id, value: { assignmentEpoch } }];
  }

  // Leaving.

  /**
   * A `memberEpoch` of -1 leaves the group. With -2, a static member leaves temporarily and keeps its partitions until
   * its session expires.
   */
  leave(memberId: string, instanceId: string, memberEpoch: number): Decision<HeartbeatResponse> {
    const id = memberId === '' ? (this.state.idOfInstance(instanceId) ?? '') : memberId;
    const error = this.identityError(id, instanceId);
    if (error !== undefined) return { ok: false, error: error };
    const answer = { memberId: id, memberEpoch, assignment: undefined };
    const member = this.#member(id);
    if (memberEpoch === leaveEpoch || member.metadata.instanceId === null) {
      return { ok: true, records: this.#removal([id]), answer: { ...answer, memberEpoch: leaveEpoch } };
    }
    const { current } = member;
    const away = { ...nothingAssigned, assigned: current.assigned, epoch: awayEpoch, previousEpoch: current.epoch };
    return { ok: true, records: [currentRecord(this.id, id, away)], answer };
  }

  /** Removes members whose session or rebalance timeout has expired. */
  tick(nowMs: number): readonly ConsumerGroupRecord[] {
    const late = this.deadlines.takeDue(nowMs);
    const { heartbeatIntervalMs } = timesOf(this.#settings, this.id);
    for (const id of late) {
      // If the removal cannot be written, it is retried a heartbeat interval later.
      if (this.state.members.has(id)) this.deadlines.set('session', id, nowMs + heartbeatIntervalMs);
      else this.#forget(id);
    }
    return this.#removal(late.filter((id) => this.state.members.has(id)));
  }

  #forget(id: string): void {
    this.#sequences.delete(id);
    this.#targets.subscriptions.forget(id);
  }

  /**
   * Checks whether an offset commit may be written (G4). Commits from non-members are accepted only while the group is
   * empty.
   */
  checkCommit(claim: Claim, committed: readonly NamedPartition[]): ServerAssignedGroupError | undefined {
    if (claim.generation < 0 && this.state.members.size === 0) return undefined;
    return this.checkClaim(claim, committed);
  }

  /**
   * A commit may carry an earlier epoch for partitions that the member has held continuously since then (KIP-1251). A
   * heartbeat can raise the epoch at any time, and a rejection would abort a transaction.
   */
  checkClaim(claim: Claim, committed: readonly NamedPartition[] = []): ServerAssignedGroupError | undefined {
    const { memberId, instanceId, generation } = claim;
    const error = this.identityError(memberId, instanceId);
    if (error !== undefined) return error;
    const { current, metadata } = this.#member(memberId);
    if (current.epoch === generation) return undefined;
    const isHeld = ({ topic, partition }: NamedPartition): boolean => {
      const since = current.heldSince.get(partitionKey(this.catalog.find(topic)?.id ?? '', partition));
      return since !== undefined && since <= generation && generation < current.epoch;
    };
    const areAllHeld = committed.length > 0 && committed.every(isHeld);
    if (metadata.classic === null) return areAllHeld ? undefined : 'STALE_MEMBER_EPOCH';
    // The member has rejoined, and the request names its previous generation. That generation has ended, but the member
    // is still in the group.
    const isJoining = current.previousEpoch === generation && this.deadlines.has('sync', memberId);
    return isJoining ? 'REBALANCE_IN_PROGRESS' : 'ILLEGAL_GENERATION';
  }

  /** Tombstones for all records of the group. */
  tombstones(): readonly ConsumerGroupRecord[] {
    return this.state.records(this.id).map((record) => ({ ...record, value: null }));
  }

  #membersWithout(ids: readonly (string | undefined)[]): readonly GroupMember[] {
    return [...this.state.members.values()].filter(({ id }) => !ids.includes(id));
  }

  #removal(ids: readonly string[]): readonly ConsumerGroupRecord[] {
    if (ids.length === 0) return [];
    const others = this.#membersWithout(ids);
    // If only members of the classic protocol remain, they keep the epoch, so that the downgrade to a classic group
    // does not fence them (`downgrade`).
    const isClassic = others.length > 0 && others.every(({ metadata }) => metadata.classic !== null);
    const isHashed = !isClassic && (others.length === 0 || this.#isSmall(() => others));
    const hash = isHashed ? runAtOnce(this.#targets.resolve(others)).hash : outdatedHash;
    const records = ids.flatMap((id) => this.#tombstones(id));
    return [...records, this.#epochRecord(this.state.epoch + (isClassic ? 0 : 1), hash)];
  }

  #tombstones(member: string): readonly ConsumerGroupRecord[] {
    const kinds = ['current-assignment', 'target-assignment', 'consumer-member'] as const;
    return kinds.map((kind) => ({ kind, group: this.id, member, value: null }));
  }

  /** Restarts the session of a member. Members of the classic protocol have a session timeout of their own. */
  extendSession(memberId: string, { classic }: ConsumerMemberValue, nowMs: number): void {
    const timeoutMs = classic?.sessionTimeoutMs ?? timesOf(this.#settings, this.id).sessionTimeoutMs;
    this.deadlines.set('session', memberId, nowMs + timeoutMs);
  }

  #member(id: string): GroupMember {
    return this.state.members.get(id) as GroupMember;
  }
}

/** A member that rejoins starts at the committed offsets, which a commit from its earlier epochs must not move (G4). */
function restarted(caller: Caller): Caller {
  const { before } = caller;
  return { ...caller, before: { ...before, current: { ...before.current, heldSince: new Map() } } };
}

/** Fields that the heartbeat leaves out are unchanged. */
function updated(before: ConsumerMemberValue, request: MemberHeartbeat): ConsumerMemberValue {
  const { instanceId, rackId, topics, topicPattern: pattern, assignor, clientId, clientHost } = request;
  return {
    instanceId: instanceId === '' ? before.instanceId : instanceId,
    rackId: rackId === undefined ? before.rackId : orNull(rackId),
    clientId,
    clientHost,
    subscribedTopicNames: topics === undefined ? before.subscribedTopicNames : [...new Set(topics)].sort(),
    subscribedTopicRegex: pattern === undefined ? before.subscribedTopicRegex : orNull(pattern),
    rebalanceTimeoutMs: request.rebalanceTimeoutMs ?? before.rebalanceTimeoutMs,
    serverAssignor: assignor === undefined ? before.serverAssignor : orNull(assignor),
    classic: null,
  };
}

function orNull(text: string): string | null {
  return text === '' ? null : text;
}

/** Compares the fields that the assignment depends on. */
function isSameSubscription(one: ConsumerMemberValue, other: ConsumerMemberValue): boolean {
  return (
    one.subscribedTopicRegex === other.subscribedTopicRegex &&
    one.serverAssignor === other.serverAssignor &&
    isDeepStrictEqual(one.subscribedTopicNames, other.subscribedTopicNames)
  );
}
