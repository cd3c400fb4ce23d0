import type { Logger } from '@naru/observability';
import type { Clock, Timers, TurnEnd } from '@naru/runtime';
import { Alarm } from '@naru/runtime';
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
import type { ServerAssignedGroup } from '../server-assigned/server-assigned-group.ts';
import type { TopicCatalog } from '../server-assigned/topic-catalog.ts';
import { errorOf, type GroupShard } from './group-shard.ts';
import { type CoordinatorError, type Refused, type ShardLookup, usedByShareGroup } from './shard-lookup.ts';
import { WaitingHeartbeats } from './waiting-heartbeats.ts';

export interface ServerAssignedGroupsOptions {
  readonly shardFor: (groupId: string) => ShardLookup;
  readonly activeShards: () => readonly GroupShard[];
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
  readonly onDowngraded: (group: ClassicGroup) => void;
}

/** The response to a request of the classic protocol. */
export type ClassicResponse<Answer> = Answer | Failed;

export type HeartbeatResult =
  | (HeartbeatResponse & { readonly ok: true })
  | Refused<ServerAssignedGroupError | CoordinatorError | 'GROUP_ID_NOT_FOUND' | 'MESSAGE_TOO_LARGE'>;

/**
 * The server-assigned groups of this broker (KIP-848). Passes events to their state machines, writes the resulting
 * records, and responds when the records are replicated. A response may be delayed until the member's state changes, so
 * that a rebalance does not wait for heartbeat intervals.
 */
export class ServerAssignedGroups {
  readonly #options: ServerAssignedGroupsOptions;
  readonly #alarm: Alarm;
  readonly #waiting: WaitingHeartbeats;

  constructor(options: ServerAssignedGroupsOptions) {
    this.#options = options;
    this.#waiting = new WaitingHeartbeats(options.timers, options.turnEnd);
    this.#alarm = new Alarm(options.clock, options.timers, (nowMs) => this.#tick(nowMs));
  }

  /** A response that contains no change is delayed by up to `maxWaitMs`. */
  async heartbeat(groupId: string, request: MemberHeartbeat, maxWaitMs: number): Promise<HeartbeatResult> {
    const found = this.#groupFor(groupId, request.memberEpoch === 0);
    if (!found.ok) return found;
    const { shard, group } = found;
    // A new heartbeat replaces the member's waiting heartbeat.
    this.#waiting.end(groupId, request.memberId);
    const decision = group.heartbeat(request, this.#options.clock.monotonicMs());
    this.#alarm.by(group.nextDeadlineMs);
    if (maxWaitMs > 0 && isUnchanged(decision, request)) return this.#wait(shard, group, request, maxWaitMs);
    return this.#execute(shard, group, decision);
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

  heartbeatOfClassic(group: ServerAssignedGroup, claim: Claim): GroupError | undefined {
    const error = heartbeatClassic(group, claim, this.#options.clock.monotonicMs());
    this.#alarm.by(group.nextDeadlineMs);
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
    this.#alarm.by(group.nextDeadlineMs);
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

  onActive(shard: GroupShard): void {
    for (const group of [...shard.serverAssignedGroups.values()]) {
      this.#alarm.by(group.nextDeadlineMs);
      this.#downgradeIfDue(shard, group);
    }
  }

  onClosed(shard: GroupShard): void {
    this.#waiting.endGroups(shard.serverAssignedGroups.keys());
  }

  close(): void {
    this.#alarm.close();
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
        this.#changed(group);
      };
      shard.write(all, resolve, onAppended, !isHere);
      if (records.some(({ kind }) => kind === 'consumer-member')) this.#downgradeIfDue(shard, group);
    });
  }

  #log({ id: group, state }: ServerAssignedGroup, members: number, message: string): void {
    this.#options.logger.info({ group, members, epoch: state.epoch }, message);
  }

  #changed(group: ServerAssignedGroup): void {
    this.#alarm.by(group.nextDeadlineMs);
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
      this.#options.onDowngraded(shard.restoreGroup(group.id, value));
    };
    shard.write(records, () => undefined, onAppended, true);
  }

  #tick(nowMs: number): void {
    for (const shard of this.#options.activeShards()) {
      for (const group of [...shard.serverAssignedGroups.values()]) {
        const records = group.tick(nowMs);
        if (records.length > 0) void this.#write(shard, group, records);
        this.#alarm.by(group.nextDeadlineMs);
      }
    }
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
        if (trigger === 'changed' && isUnchanged(decision, request)) return false;
        void this.#execute(shard, group, decision).then(resolve);
        return true;
      });
    });
  }
}

function isUnchanged(decision: Decision<HeartbeatResponse>, { memberEpoch }: MemberHeartbeat): boolean {
  if (!decision.ok || decision.records.length > 0) return false;
  return decision.answer.assignment === undefined && decision.answer.memberEpoch === memberEpoch;
}

/**
 * The records that precede a new group's first records: the tombstone of the classic group with the same id, and the
 * state migrated from that group.
 */
function firstRecords(shard: GroupShard, group: ServerAssignedGroup): readonly GroupRecord[] {
  const taken = group.state.isBlank ? [] : group.state.records(group.id);
  return shard.classicGroups.has(group.id) ? [{ kind: 'group', group: group.id, value: null }, ...taken] : taken;
}
