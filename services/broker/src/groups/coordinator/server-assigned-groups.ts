import type { Logger } from '@naru/observability';
import type { Clock, Steps, Timers, TurnEnd } from '@naru/runtime';
import { WorkerError, type Workers } from '@naru/runtime/workers';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import type { ClassicGroup } from '../classic/classic-group.ts';
import type {
  Claim,
  Failed,
  GroupContext,
  GroupError,
  Joined,
  JoinRequest,
  Synced,
  SyncRequest,
} from '../classic/group-types.ts';
import { downgrade } from '../migration/downgrade.ts';
import { upgrade } from '../migration/upgrade.ts';
import type { ConsumerGroupRecord, GroupRecord } from '../records/group-record.ts';
import { isOfShareGroup } from '../records/share-group-records.ts';
import { isOfStreamsGroup } from '../records/streams-group-records.ts';
import {
  type ClassicDecision,
  heartbeatClassic,
  joinClassic,
  syncClassic,
} from '../server-assigned/classic-members.ts';
import type {
  Decision,
  HeartbeatResponse,
  MemberHeartbeat,
  ServerAssignedGroupError,
  ServerAssignedGroupSettings,
} from '../server-assigned/group-types.ts';
import { timesOf } from '../server-assigned/group-types.ts';
import type { ServerAssignedGroup } from '../server-assigned/server-assigned-group.ts';
import type { TopicCatalog } from '../server-assigned/topic-catalog.ts';
import { isCostly } from '../server-assigned/topic-pattern.ts';
import { CostlyPatterns } from './costly-patterns.ts';
import { errorOf, type GroupShard } from './group-shard.ts';
import { HeartbeatPacer } from './heartbeat-pacer.ts';
import { type CoordinatorError, type Refused, type ShardLookup, usedByShareGroup } from './shard-lookup.ts';
import { SharedAssignments } from './shared-assignments.ts';
import { WaitingHeartbeats } from './waiting-heartbeats.ts';

export interface ServerAssignedGroupsOptions {
  readonly shardFor: (groupId: string) => ShardLookup;
  readonly workers: Workers;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly turnEnd: TurnEnd;
  readonly catalog: TopicCatalog;
  readonly settings: ServerAssignedGroupSettings;
  readonly context: GroupContext;
  readonly logger: Logger;
  /** Called when the group has changed, so that waiting heartbeats of the classic protocol are checked again. */
  readonly onChanged: (groupId: string) => void;
  /** Called when the group has been downgraded to a classic group. */
  readonly onDowngraded: (shard: GroupShard, group: ClassicGroup) => void;
}

/** The response to a request of the classic protocol. */
export type ClassicResponse<Answer> = Answer | Failed;

export type HeartbeatResult =
  | (HeartbeatResponse & { readonly ok: true })
  | Refused<ServerAssignedGroupError | CoordinatorError | 'GROUP_ID_NOT_FOUND' | 'MESSAGE_TOO_LARGE'>;

/** The longest time that a response waits for the assignment of a large group. */
const assignmentWaitMsMax = 3_000;

/**
 * The server-assigned groups of this broker (KIP-848). Passes events to their state machines, writes the resulting
 * records, and responds when the records are replicated. A response may be delayed until the member's state changes, so
 * that a rebalance does not wait for heartbeat intervals.
 */
export class ServerAssignedGroups {
  readonly #options: ServerAssignedGroupsOptions;
  readonly #pacer: HeartbeatPacer;
  readonly #waiting: WaitingHeartbeats;
  readonly #patterns: CostlyPatterns;
  readonly #assignments: SharedAssignments<ServerAssignedGroup, readonly ConsumerGroupRecord[]>;

  constructor(options: ServerAssignedGroupsOptions) {
    this.#options = options;
    this.#pacer = new HeartbeatPacer(options);
    this.#waiting = new WaitingHeartbeats(options);
    this.#patterns = new CostlyPatterns(options.workers);
    this.#assignments = new SharedAssignments({
      ...options,
      prepare: async ({ id, patterns }) => {
        for (const pattern of patterns.filter((one) => one.isCostly && !one.isCurrent)) {
          await this.#patterns.update(pattern).catch((err) => this.#workerFailed(id, err));
        }
      },
      write: (shard, group, records) => void this.#write(shard, group, records),
    });
  }

  /** A response that contains no change is delayed by up to `maxWaitMs`. */
  heartbeat(groupId: string, request: MemberHeartbeat, maxWaitMs: number): Promise<HeartbeatResult> {
    return this.#pacer.run(groupId, request.memberEpoch, () => this.#heartbeat(groupId, request, maxWaitMs));
  }

  async #heartbeat(groupId: string, request: MemberHeartbeat, maxWaitMs: number): Promise<HeartbeatResult> {
    if (this.#hasNewCostlyPattern(groupId, request)) {
      const isValid = await this.#patterns
        .isValid(request.topicPattern!)
        .catch((err) => this.#workerFailed(groupId, err));
      if (!isValid)
        return { ok: false, error: isValid === false ? 'INVALID_REGULAR_EXPRESSION' : 'COORDINATOR_NOT_AVAILABLE' };
    }
    const found = this.#groupFor(groupId, request.memberEpoch === 0);
    if (!found.ok) return found;
    const { shard, group } = found;
    // A new heartbeat replaces the member's waiting heartbeat.
    this.#waiting.end(groupId, request.memberId);
    const decision = group.heartbeat(request, this.#options.clock.monotonicMs());
    this.#watch(shard, group);
    if (maxWaitMs > 0 && isUnchanged(decision, request)) return this.#wait(shard, group, request, maxWaitMs);
    const result = this.#execute(shard, group, decision);
    const mayWait = decision.ok && (request.memberEpoch === 0 || hasNoNews(decision.answer, request));
    const assigned = mayWait && group.state.members.has(request.memberId) && this.#assignments.request(shard, group);
    return assigned ? this.#repeatWhenAssigned(shard, group, request, { result, assigned }) : result;
  }

  /** Otherwise the member would learn of its partitions a heartbeat interval later. */
  #repeatWhenAssigned(
    shard: GroupShard,
    group: ServerAssignedGroup,
    request: MemberHeartbeat,
    first: { readonly result: Promise<HeartbeatResult>; readonly assigned: Promise<void> },
  ): Promise<HeartbeatResult> {
    const { settings, clock } = this.#options;
    const { sessionTimeoutMs, heartbeatIntervalMs } = timesOf(settings, group.id);
    const waitMs = Math.min(assignmentWaitMsMax, (sessionTimeoutMs - heartbeatIntervalMs) / 4);
    let isAssigned = false;
    void first.assigned.then(() => {
      isAssigned = true;
      this.#waiting.changed(group.id);
    });
    return new Promise((resolve) => {
      this.#waiting.add(group.id, request.memberId, waitMs, (trigger) => {
        if (trigger === 'changed' && !isAssigned) return false;
        if (!shard.isActive) resolve({ ok: false, error: 'NOT_COORDINATOR' });
        else if (!group.state.members.has(request.memberId)) resolve({ ok: false, error: 'UNKNOWN_MEMBER_ID' });
        else if (trigger === 'over') resolve(first.result);
        else resolve(this.#execute(shard, group, group.heartbeat(request, clock.monotonicMs())));
        return true;
      });
    });
  }

  #hasNewCostlyPattern(groupId: string, request: MemberHeartbeat): boolean {
    if (!request.topicPattern) return false;
    const found = this.#options.shardFor(groupId);
    return (
      found.ok && !found.shard.serverAssignedGroups.get(groupId)?.hasPattern(request) && isCostly(request.topicPattern)
    );
  }

  #workerFailed(group: string, err: unknown): undefined {
    if (!(err instanceof WorkerError)) throw err;
    this.#options.logger.warn(
      { group, err },
      'could not evaluate the pattern of a subscription; the next heartbeat retries',
    );
  }

  /** A `memberEpoch` of -1 leaves the group. With -2, a static member leaves temporarily. */
  async leave(groupId: string, memberId: string, instanceId: string, memberEpoch: number): Promise<HeartbeatResult> {
    const found = this.#groupFor(groupId, false);
    if (!found.ok) return found;
    this.#waiting.end(groupId, memberId);
    return this.#execute(found.shard, found.group, found.group.leave(memberId, instanceId, memberEpoch));
  }

  // Members of the classic protocol.

  async join(shard: GroupShard, group: ServerAssignedGroup, request: JoinRequest): Promise<ClassicResponse<Joined>> {
    const decision = joinClassic(group, request, this.#options.context, this.#options.clock.monotonicMs());
    const memberId = decision.ok ? decision.answer.memberId : '';
    return this.#executeClassic(shard, group, memberId, decision);
  }

  async sync(shard: GroupShard, group: ServerAssignedGroup, request: SyncRequest): Promise<ClassicResponse<Synced>> {
    const decision = syncClassic(group, request, this.#options.clock.monotonicMs());
    return this.#executeClassic(shard, group, request.memberId, decision);
  }

  heartbeatOfClassic(shard: GroupShard, group: ServerAssignedGroup, claim: Claim): GroupError | undefined {
    const error = heartbeatClassic(group, claim, this.#options.clock.monotonicMs());
    this.#watch(shard, group);
    return error;
  }

  /** Removes a member immediately. An administrator can remove members of either protocol. */
  leaveNow(
    shard: GroupShard,
    group: ServerAssignedGroup,
    memberId: string,
    instanceId: string,
  ): GroupError | undefined {
    group.pendingIds.delete(memberId);
    const decision = group.leave(memberId, instanceId, -1);
    if (!decision.ok) return decision.error as GroupError;
    this.#waiting.end(group.id, decision.answer.memberId);
    void this.#write(shard, group, decision.records);
    return undefined;
  }

  async #executeClassic<Answer extends Joined | Synced>(
    shard: GroupShard,
    group: ServerAssignedGroup,
    memberId: string,
    decision: ClassicDecision<Answer>,
  ): Promise<ClassicResponse<Answer>> {
    this.#watch(shard, group);
    if (!decision.ok) return decision;
    const outcome = await this.#write(shard, group, decision.records);
    // The client's session starts with the response, even if the group has changed its type in the meantime.
    const nowMs = this.#options.clock.monotonicMs();
    const member = group.state.members.get(memberId);
    if (member !== undefined) group.extendSession(memberId, member.metadata, nowMs);
    shard.classicGroups.get(group.id)?.extendSession(memberId, nowMs);
    return outcome === 'committed' ? decision.answer : { ok: false, error: errorOf[outcome] };
  }

  /** Topics were created or deleted, or have more partitions. */
  onTopicsChanged(): void {
    this.#waiting.allChanged();
  }

  *onActive(shard: GroupShard): Steps {
    for (const group of shard.serverAssignedGroups.values()) {
      this.#watch(shard, group);
      yield this.#downgradeIfDue(shard, group);
    }
  }

  onClosed(shard: GroupShard): void {
    this.#waiting.endGroups(shard.serverAssignedGroups.keys());
  }

  /** Finds the group, or creates one that is not in the shard yet. */
  #groupFor(
    groupId: string,
    isJoin: boolean,
  ):
    | { ok: true; shard: GroupShard; group: ServerAssignedGroup }
    | Refused<CoordinatorError | 'GROUP_ID_NOT_FOUND' | 'UNKNOWN_MEMBER_ID'> {
    const found = this.#options.shardFor(groupId);
    if (!found.ok) return found;
    const { shard } = found;
    const group = shard.serverAssignedGroups.get(groupId);
    if (group !== undefined) return { ok: true, shard, group };
    if (shard.isShareGroup(groupId)) return usedByShareGroup(groupId);
    const classic = shard.classicGroups.get(groupId);
    // The member was removed, and the group was downgraded to a classic one.
    if (!isJoin) return { ok: false, error: classic === undefined ? 'GROUP_ID_NOT_FOUND' : 'UNKNOWN_MEMBER_ID' };
    const streams = shard.streamsGroups.get(groupId);
    if (streams !== undefined && !shard.removeIfEmpty(streams)) {
      if (streams.membersCount === 0) return { ok: false, error: 'COORDINATOR_NOT_AVAILABLE' };
      return { ok: false, error: 'GROUP_ID_NOT_FOUND', message: `Group ${groupId} is a streams group with members.` };
    }
    if (classic === undefined || classic.isEmpty) {
      return { ok: true, shard, group: shard.newServerAssignedGroup(groupId, []) };
    }
    const upgraded = upgrade(classic, this.#options.settings, this.#options.catalog);
    if (!upgraded.ok) return { ok: false, error: upgraded.error, message: upgraded.reason };
    return { ok: true, shard, group: shard.newServerAssignedGroup(groupId, upgraded.records) };
  }

  /**
   * Writes even if there are no records, because the response may depend on earlier records that are not replicated
   * yet.
   */
  async #execute(
    shard: GroupShard,
    group: ServerAssignedGroup,
    decision: Decision<HeartbeatResponse>,
  ): Promise<HeartbeatResult> {
    if (!decision.ok) return decision;
    const outcome = await this.#write(shard, group, decision.records);
    return outcome === 'committed' ? { ok: true, ...decision.answer } : { ok: false, error: errorOf[outcome] };
  }

  #write(
    shard: GroupShard,
    group: ServerAssignedGroup,
    records: readonly ConsumerGroupRecord[],
  ): Promise<WriteOutcome> {
    const isHere = shard.serverAssignedGroups.get(group.id) === group;
    const all: GroupRecord[] = isHere ? [...records] : [...firstRecords(shard, group), ...records];
    return new Promise((resolve) => {
      const onAppended = (appended: readonly GroupRecord[]): void => {
        if (!isHere) {
          const members = shard.classicGroups.get(group.id)?.membersCount ?? 0;
          if (members > 0) this.#log(group, members, 'upgraded a classic group to a server-assigned one');
          shard.endClassicGroup(group.id, 'REBALANCE_IN_PROGRESS');
          shard.serverAssignedGroups.set(group.id, group);
        }
        for (const record of appended) {
          if (
            record.kind !== 'group' &&
            record.kind !== 'offset' &&
            record.kind !== 'loss' &&
            !isOfStreamsGroup(record) &&
            !isOfShareGroup(record)
          )
            group.apply([record], this.#options.clock.monotonicMs());
        }
        this.#changed(shard, group);
      };
      shard.write(all, resolve, onAppended, !isHere);
      if (records.some(({ kind }) => kind === 'consumer-member')) this.#downgradeIfDue(shard, group);
    });
  }

  #log({ id: group, state }: ServerAssignedGroup, members: number, message: string): void {
    this.#options.logger.info({ group, members, epoch: state.epoch }, message);
  }

  #changed(shard: GroupShard, group: ServerAssignedGroup): void {
    this.#watch(shard, group);
    this.#waiting.changed(group.id);
    this.#options.onChanged(group.id);
  }

  /**
   * Replaces the group with a classic group in a single batch. If the batch is too large, the group remains
   * server-assigned.
   */
  #downgradeIfDue(shard: GroupShard, group: ServerAssignedGroup): void {
    const { context, settings, clock } = this.#options;
    if (shard.serverAssignedGroups.get(group.id) !== group) return;
    const value = downgrade(group, context.settings, settings, clock.wallMs());
    if (value === undefined) return;
    const records: GroupRecord[] = [...group.tombstones(), { kind: 'group', group: group.id, value }];
    const onAppended = (): void => {
      shard.serverAssignedGroups.delete(group.id);
      this.#waiting.endGroups([group.id]);
      this.#log(group, group.membersCount, 'downgraded a server-assigned group to a classic one');
      this.#options.onDowngraded(shard, shard.restoreGroup(group.id, value));
    };
    shard.write(records, () => undefined, onAppended, true);
  }

  /** Schedules what the group needs after an event. */
  #watch(shard: GroupShard, group: ServerAssignedGroup): void {
    void this.#assignments.request(shard, group);
    shard.watch(group, (nowMs) => {
      const records = group.tick(nowMs);
      if (records.length > 0) void this.#write(shard, group, records);
    });
  }

  #wait(
    shard: GroupShard,
    group: ServerAssignedGroup,
    request: MemberHeartbeat,
    maxWaitMs: number,
  ): Promise<HeartbeatResult> {
    return new Promise((resolve) => {
      this.#waiting.add(group.id, request.memberId, maxWaitMs, (trigger) => {
        if (trigger === 'over') {
          resolve({ ok: false, error: shard.isActive ? 'STALE_MEMBER_EPOCH' : 'NOT_COORDINATOR' });
          return true;
        }
        const decision = group.heartbeat(request, this.#options.clock.monotonicMs());
        this.#watch(shard, group);
        if (trigger === 'changed' && isUnchanged(decision, request)) return false;
        void this.#execute(shard, group, decision).then(resolve);
        return true;
      });
    });
  }
}

function isUnchanged(decision: Decision<HeartbeatResponse>, request: MemberHeartbeat): boolean {
  return decision.ok && decision.records.length === 0 && hasNoNews(decision.answer, request);
}

function hasNoNews(answer: HeartbeatResponse, { memberEpoch }: MemberHeartbeat): boolean {
  return answer.assignment === undefined && answer.memberEpoch === memberEpoch;
}

/**
 * The records that precede a new group's first records: the tombstone of the classic group with the same id, and the
 * state migrated from that group.
 */
function firstRecords(shard: GroupShard, group: ServerAssignedGroup): readonly GroupRecord[] {
  const taken = group.state.isBlank ? [] : group.state.records(group.id);
  return shard.classicGroups.has(group.id) ? [{ kind: 'group', group: group.id, value: null }, ...taken] : taken;
}
