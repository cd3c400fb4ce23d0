import { isDeepStrictEqual } from 'node:util';
import type { KafkaErrorName } from '@naru/kafka-protocol';
import { runAtOnce, type Steps } from '@naru/runtime';
import type { Claim } from '../classic/group-types.ts';
import type { StreamsGroupRecord } from '../records/streams-group-records.ts';
import { memberStates } from '../server-assigned/group-state.ts';
import { nextGroupEpoch } from '../server-assigned/group-types.ts';
import { MemberDeadlines } from '../server-assigned/member-deadlines.ts';
import { isSameSet } from '../server-assigned/partition-set.ts';
import { smallGroup } from '../server-assigned/target-assignment.ts';
import type { TopicCatalog } from '../server-assigned/topic-catalog.ts';
import { contentHash } from './content-hash.ts';
import { currentValue, reconcileTasks } from './current-tasks.ts';
import { type Endpoints, endpointsOf } from './endpoints.ts';
import { type CommittedPartition, claimError, heartbeatRefusal } from './fencing.ts';
import { memberRecords, newMember, StreamsGroupState, type StreamsMember, tombstonesFor } from './group-state.ts';
import type {
  MemberMetadata,
  Status,
  StreamsDecision,
  StreamsGroupSettings,
  StreamsHeartbeat,
  StreamsResponse,
  StreamsStateName,
  TaskOffset,
} from './group-types.ts';
import { assignTasks } from './sticky-assignor.ts';
import { planTasks, type TaskPlan } from './task-plan.ts';
import { noTasks, type TaskSet, taskLists } from './task-set.ts';
import type { Topology } from './topology.ts';

/** A member's state that is not stored in the log. The next coordinator does not need it. */
interface Session {
  sequence: number;
  report?: string | undefined;
  taskOffsets: readonly TaskOffset[];
  /** The status in the last response. */
  status: readonly Status[];
}

/** A plan with its inputs. */
interface Planned extends TaskPlan {
  readonly topology: Topology;
  readonly catalogVersion: number;
  readonly standbyReplicas: number;
  /** Changes when the same members would receive a different assignment. */
  readonly hash: number;
}

type Catalog = Pick<TopicCatalog, 'version' | 'find'>;

const leaveEpoch = -1;
/** The hash of an epoch in which the first assignment is delayed. */
const delayedHash = -1;
/** The hash of an epoch that has no target of its own, because `assign` starts the next one. */
const pendingHash = -2;
/** The changes of a group with many members reach its list of endpoints together, after this time. */
const endpointsDelayMs = 250;
const left: StreamsResponse = {
  memberEpoch: leaveEpoch,
  assignment: undefined,
  status: [],
  endpointInformationEpoch: 0,
  endpoints: undefined,
  hasChanges: true,
  isWaiting: false,
};

/**
 * A streams group (KIP-1071), as a state machine without clocks, disks or promises. It has the three epochs of
 * `ServerAssignedGroup`, and assigns the tasks of a topology instead of partitions. Each event returns records, and the
 * caller applies them when they are in the log.
 *
 * A large set of records is written in several batches, and a failover may keep only the first batches. A new group
 * epoch is therefore written before the changes that cause it, and the target epoch after the targets, so that the next
 * heartbeat completes an interrupted write.
 */
export class StreamsGroup {
  readonly id: string;
  readonly state = new StreamsGroupState();
  /** The reason why the last attempt to create internal topics failed. It is reported to the members. */
  creationProblem: string | undefined;
  readonly #settings: () => StreamsGroupSettings;
  readonly #catalog: Catalog;
  readonly #deadlines = new MemberDeadlines();
  readonly #sessions = new Map<string, Session>();
  #delayEndMs: number | undefined;
  #planned: Planned | undefined;
  #endpoints: Endpoints | undefined;
  #endpointsDueMs = Number.POSITIVE_INFINITY;

  constructor(id: string, settings: () => StreamsGroupSettings, catalog: Catalog) {
    this.id = id;
    this.#settings = settings;
    this.#catalog = catalog;
  }

  get name(): StreamsStateName {
    const { members, metadata, targetEpoch } = this.state;
    if (members.size === 0) return 'Empty';
    if (this.plan.obstacle !== undefined) return 'NotReady';
    const isOutdated = metadata.metadataHash !== this.#plan(this.state.topology).hash;
    if (isOutdated || metadata.epoch !== targetEpoch) return 'Assigning';
    const isStable = ({ current }: StreamsMember): boolean =>
      current.state === memberStates.stable && current.epoch === targetEpoch;
    return [...members.values()].every(isStable) ? 'Stable' : 'Reconciling';
  }

  get membersCount(): number {
    return this.state.members.size;
  }

  /** The topics whose offsets are in use. */
  get subscribedTopics(): ReadonlySet<string> {
    return new Set(this.membersCount === 0 ? [] : this.state.inputTopics);
  }

  get plan(): TaskPlan {
    return this.#plan(this.state.topology);
  }

  /** `tick` has nothing to do before this time. */
  get nextDeadlineMs(): number {
    return Math.min(this.#deadlines.nextMs, this.#endpointsDueMs, this.#delayEndMs ?? Number.POSITIVE_INFINITY);
  }

  get sessions(): ReadonlyMap<string, object> {
    return this.#sessions;
  }

  taskOffsetsOf(memberId: string): readonly TaskOffset[] {
    return this.#sessions.get(memberId)?.taskOffsets ?? [];
  }

  reportOf(memberId: string): string | undefined {
    return this.#sessions.get(memberId)?.report;
  }

  /**
   * Called with records that were appended to the log or read from it. Members that were read from the log start a new
   * session.
   */
  apply(records: readonly StreamsGroupRecord[], nowMs: number): void {
    for (const record of records) this.state.apply(record);
    for (const record of records) if ('member' in record) this.#watch(record.member, nowMs);
    if (this.#hasManyMembers) this.#endpointsDueMs = Math.min(this.#endpointsDueMs, nowMs + endpointsDelayMs);
    else this.#endpoints = undefined;
  }

  #watch(id: string, nowMs: number): void {
    const member = this.state.members.get(id);
    if (!this.#deadlines.has('session', id)) this.#extendSession(id, nowMs);
    if (member?.current.state !== memberStates.unrevoked) this.#deadlines.clear('revocation', id);
    else if (!this.#deadlines.has('revocation', id)) {
      this.#deadlines.set('revocation', id, nowMs + member.metadata.rebalanceTimeoutMs);
    }
  }

  #extendSession(id: string, nowMs: number): void {
    this.#deadlines.set('session', id, nowMs + this.#settings().sessionTimeoutMs);
  }

  /** The member's next heartbeat has overtaken this one, so its tasks may be outdated. */
  isOvertaken({ memberId, memberEpoch, sequence }: StreamsHeartbeat): boolean {
    return memberEpoch !== leaveEpoch && sequence !== 0 && sequence < (this.#sessions.get(memberId)?.sequence ?? 0);
  }

  heartbeat(request: StreamsHeartbeat, nowMs: number): StreamsDecision {
    const { memberId } = request;
    if (this.isOvertaken(request)) return { ok: false, error: 'STALE_MEMBER_EPOCH' };
    if (request.memberEpoch === leaveEpoch) return this.#leave(request);
    const { membersMax, initialRebalanceDelayMs: delayMs } = this.#settings();
    const refusal = heartbeatRefusal(this.state, request, membersMax);
    if (refusal !== undefined) return refusal;
    if (this.membersCount === 0) this.#delayEndMs = delayMs > 0 ? nowMs + delayMs : undefined;
    this.#extendSession(memberId, nowMs);
    const session = this.#sessions.get(memberId) ?? { sequence: 0, taskOffsets: [], status: [] };
    this.#sessions.set(memberId, session);
    session.sequence = request.sequence;
    session.report = request.report;
    session.taskOffsets = request.taskOffsets ?? session.taskOffsets;
    // A later member has the same tasks, and may have corrected the settings of a topic that could not be created.
    const isOther = request.topology !== undefined && !isDeepStrictEqual(request.topology, this.state.topology);
    const plan = this.#plan(isOther ? request.topology : this.state.topology);
    const { records, member } = this.#step(request, plan);
    const answer = this.#answer(request, member, plan, records.length > 0);
    session.status = answer.status;
    return { ok: true, records, answer };
  }

  /** Returns the records of a heartbeat, and the member's state after those records. */
  #step(request: StreamsHeartbeat, plan: Planned): { records: StreamsGroupRecord[]; member: StreamsMember } {
    const { id: group, state } = this;
    const before = state.members.get(request.memberId) ?? newMember(request.memberId);
    const member = { ...before, metadata: updated(before.metadata, request) };
    const records: StreamsGroupRecord[] = [];
    const isLarge = this.#isLarge(plan);
    const isJoining = before.current.epoch === 0;
    const isChanged = isLarge
      ? isJoining
      : !state.members.has(member.id) || this.#hashOf(plan) !== state.metadata.metadataHash;
    const nextHash = isLarge ? pendingHash : this.#hashOf(plan);
    const metadataHash = isChanged ? nextHash : state.metadata.metadataHash;
    const epoch = isChanged ? nextGroupEpoch(state.metadata.epoch) : state.metadata.epoch;
    const stoppedBy = this.#stoppedBy(request);
    if (isChanged || stoppedBy !== state.metadata.stoppedBy) {
      records.push({ kind: 'streams-group', group, value: { epoch, metadataHash, stoppedBy } });
    }
    if (plan.topology !== state.topology) records.push({ kind: 'streams-topology', group, value: plan.topology });
    if (!isDeepStrictEqual(before.metadata, member.metadata)) {
      records.push({ kind: 'streams-member', group, member: member.id, value: member.metadata });
    }
    if (!isLarge && epoch !== state.targetEpoch) {
      const targets = runAtOnce(this.#targets(this.#membersWith(member), plan));
      records.push(...this.#targetRecords([...targets], epoch));
      member.target = targets.get(member.id) ?? noTasks;
    }
    // A member that has not learned of its epoch takes no further step. Its heartbeat may be delayed and omit the tasks
    // that were assigned since, and another lost response would leave the member two epochs behind.
    if (request.memberEpoch !== 0 && request.memberEpoch !== before.current.epoch) return { records, member };
    member.current = reconcileTasks({
      current: before.current,
      target: member.target,
      targetEpoch: isLarge && !isJoining ? Math.max(state.targetEpoch, before.current.epoch) : epoch,
      // A join from a known member may also be a delayed request.
      owned: request.memberEpoch === 0 ? undefined : request.owned,
      isFree: (key) => state.isFreeFor(member, key),
    });
    if (member.current !== before.current) {
      records.push({ kind: 'streams-current', group, member: member.id, value: currentValue(member.current) });
    }
    return { records, member };
  }

  /** Whether the caller must run `assign`. */
  get needsAssignment(): boolean {
    const { metadata, targetEpoch, topology } = this.state;
    if (this.membersCount === 0) return false;
    const plan = this.#plan(topology);
    return (metadata.epoch !== targetEpoch || metadata.metadataHash !== this.#hashOf(plan)) && this.#isLarge(plan);
  }

  /** See `ServerAssignedGroup.assign`. */
  *assign(): Steps<readonly StreamsGroupRecord[]> {
    const { state } = this;
    const { metadata, targetEpoch, topology } = state;
    const plan = this.#plan(topology);
    const hash = this.#hashOf(plan);
    const targets = yield* this.#targets([...state.members.values()], plan);
    const isSamePlan = hash === this.#hashOf(this.#plan(state.topology));
    if (!isSamePlan || state.targetEpoch !== targetEpoch || this.membersCount === 0) return [];
    const epoch = nextGroupEpoch(state.metadata.epoch);
    const value = {
      ...state.metadata,
      epoch,
      metadataHash: state.metadata.epoch === metadata.epoch ? hash : pendingHash,
    };
    const remaining = [...targets].filter(([id]) => state.members.has(id));
    return [{ kind: 'streams-group', group: this.id, value }, ...this.#targetRecords(remaining, epoch)];
  }

  get #hasManyMembers(): boolean {
    return this.membersCount > (this.#settings().smallGroupMembersMax ?? smallGroup.membersMax);
  }

  #isLarge({ taskGroups }: Planned): boolean {
    const tasks = taskGroups.reduce((sum, { count }) => sum + count, 0);
    return this.#hasManyMembers || tasks * Math.max(1, this.membersCount) > smallGroup.costMax;
  }

  #hashOf(plan: Planned): number {
    return this.#delayEndMs === undefined ? plan.hash : delayedHash;
  }

  #targets(members: readonly StreamsMember[], plan: Planned): Steps<ReadonlyMap<string, TaskSet>> {
    const assignees = members.map(({ id, metadata, target }) => {
      return { id, processId: metadata.processId, previous: target, taskOffsets: this.taskOffsetsOf(id) };
    });
    return assignTasks(assignees, this.#delayEndMs === undefined ? plan.taskGroups : [], plan.standbyReplicas);
  }

  #targetRecords(targets: readonly [string, TaskSet][], assignmentEpoch: number): readonly StreamsGroupRecord[] {
    const { id: group, state } = this;
    const changed = targets
      .filter(([id, target]) => !isSameSet(target, state.members.get(id)?.target ?? noTasks))
      .map(([member, target]) => ({ kind: 'streams-target', group, member, value: taskLists(target) }) as const);
    return [...changed, { kind: 'streams-target-epoch', group, value: { assignmentEpoch } }];
  }

  #answer(request: StreamsHeartbeat, member: StreamsMember, plan: Planned, isChanged: boolean): StreamsResponse {
    const { epoch: memberEpoch, assigned, state } = member.current;
    const before = this.state.members.get(member.id)?.current.assigned ?? noTasks;
    const knowsTasks =
      request.memberEpoch === memberEpoch &&
      isSameSet(assigned, before) &&
      isSameSet(assigned, request.owned ?? assigned);
    const isShared = !isChanged || this.#hasManyMembers;
    if (isShared) this.#endpoints ??= endpointsOf(this.state.members.values(), plan.topology, plan);
    const endpoints = (isShared && this.#endpoints) || endpointsOf(this.#membersWith(member), plan.topology, plan);
    const awaitsTarget = request.memberEpoch === 0 ? this.#isLarge(plan) : assigned.size === 0 && this.needsAssignment;
    const knowsEndpoints = request.memberEpoch !== 0 && request.endpointInformationEpoch === endpoints.epoch;
    const status = this.#status(request, plan);
    const knowsStatus = isDeepStrictEqual(status, this.#sessions.get(member.id)?.status);
    const isPreparing = plan.obstacle === undefined ? this.#delayEndMs !== undefined : plan.missing.length > 0;
    return {
      memberEpoch,
      assignment: knowsTasks ? undefined : assigned,
      status,
      endpointInformationEpoch: endpoints.epoch,
      endpoints: knowsEndpoints ? undefined : endpoints.list,
      hasChanges: isChanged || !knowsTasks || !knowsEndpoints || !knowsStatus,
      isWaiting:
        awaitsTarget || state === memberStates.unreleased || (isPreparing && this.creationProblem === undefined),
    };
  }

  #status(request: StreamsHeartbeat, { obstacle, missing }: TaskPlan): readonly Status[] {
    const status: Status[] = [];
    if (obstacle !== undefined) {
      const progress = missing.length === 0 ? '' : ` ${this.creationProblem ?? 'They are being created.'}`;
      status.push({ ...obstacle, detail: `${obstacle.detail}${progress}` });
    }
    if (this.#delayEndMs !== undefined) {
      status.push({ name: 'ASSIGNMENT_DELAYED', detail: 'The first assignment is delayed while more members join.' });
    }
    const stoppedBy = this.#stoppedBy(request);
    if (stoppedBy !== '') {
      status.push({ name: 'SHUTDOWN_APPLICATION', detail: `Member ${stoppedBy} has asked the application to stop.` });
    }
    return status;
  }

  /** A shutdown request remains in effect until the group is empty. */
  #stoppedBy({ memberId, shutdownApplication }: StreamsHeartbeat): string {
    const earlier = this.membersCount === 0 ? '' : this.state.metadata.stoppedBy;
    return earlier === '' && shutdownApplication ? memberId : earlier;
  }

  #membersWith(member: StreamsMember): readonly StreamsMember[] {
    return [...new Map(this.state.members).set(member.id, member).values()];
  }

  #plan(topology: Topology): Planned {
    const { standbyReplicas } = this.#settings();
    const catalogVersion = this.#catalog.version;
    const last = this.#planned;
    const isCurrent = last?.catalogVersion === catalogVersion && last.standbyReplicas === standbyReplicas;
    if (isCurrent && last.topology === topology) return last;
    const plan = planTasks(topology, (topic) => this.#catalog.find(topic)?.partitions);
    // A smaller source topic may grow without adding a task. The new epoch prompts the members to check their
    // partitions.
    const hash = contentHash([plan.taskGroups, [...plan.partitions], standbyReplicas]);
    this.#endpoints = undefined;
    this.#planned = { ...plan, topology, catalogVersion, standbyReplicas, hash };
    return this.#planned;
  }

  #leave(request: StreamsHeartbeat): StreamsDecision {
    const member = this.state.members.get(request.memberId);
    if (member === undefined) return { ok: false, error: 'UNKNOWN_MEMBER_ID' };
    return { ok: true, records: this.#removal([member], this.#stoppedBy(request)), answer: left };
  }

  /** Removes a member on behalf of an administrator. Returns no records for an unknown member. */
  remove(memberId: string): readonly StreamsGroupRecord[] {
    const member = this.state.members.get(memberId);
    return member === undefined ? [] : this.#removal([member], this.state.metadata.stoppedBy);
  }

  /** Ends the initial delay, and removes members whose session or rebalance timeout has expired. */
  tick(nowMs: number): readonly StreamsGroupRecord[] {
    if (this.#delayEndMs !== undefined && this.#delayEndMs <= nowMs) this.#delayEndMs = undefined;
    if (this.#endpointsDueMs <= nowMs) [this.#endpoints, this.#endpointsDueMs] = [undefined, Number.POSITIVE_INFINITY];
    const due = this.#deadlines.takeDue(nowMs);
    for (const id of due) if (!this.state.members.has(id)) this.#sessions.delete(id);
    const late = due.flatMap((id) => this.state.members.get(id) ?? []);
    for (const { id, current } of late) {
      // If the removal cannot be written, it is retried. Heartbeats do not prevent the removal of a member that keeps
      // revoked tasks.
      const reason = current.state === memberStates.unrevoked ? 'revocation' : 'session';
      this.#deadlines.set(reason, id, nowMs + this.#settings().heartbeatIntervalMs);
    }
    return late.length === 0 ? [] : this.#removal(late, this.state.metadata.stoppedBy);
  }

  #removal(members: readonly StreamsMember[], stoppedBy: string): readonly StreamsGroupRecord[] {
    const { metadata } = this.state;
    return [
      { kind: 'streams-group', group: this.id, value: { ...metadata, epoch: metadata.epoch + 1, stoppedBy } },
      ...members.flatMap((member) => tombstonesFor(memberRecords(this.id, member))),
    ];
  }

  /** Commits from non-members are accepted only while the group is empty. */
  checkCommit(claim: Claim, committed: readonly CommittedPartition[]): KafkaErrorName | undefined {
    return claim.generation < 0 && this.membersCount === 0 ? undefined : this.checkClaim(claim, committed);
  }

  checkClaim(claim: Claim, committed: readonly CommittedPartition[] = []): KafkaErrorName | undefined {
    return claimError(this.state, claim, committed);
  }

  /** Tombstones for all records of the group. */
  tombstones(): readonly StreamsGroupRecord[] {
    return tombstonesFor(this.state.records(this.id));
  }
}

/** Fields that the heartbeat leaves out are unchanged. */
function updated(before: MemberMetadata, request: StreamsHeartbeat): MemberMetadata {
  return {
    instanceId: null,
    rackId: (request.rackId ?? before.rackId) || null,
    clientId: request.clientId,
    clientHost: request.clientHost,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs ?? before.rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? before.topologyEpoch,
    processId: request.processId ?? before.processId,
    userEndpoint: request.userEndpoint ?? before.userEndpoint,
    clientTags: request.clientTags ?? before.clientTags,
  };
}
