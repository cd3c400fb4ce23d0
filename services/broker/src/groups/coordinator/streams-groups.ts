import type { Logger } from '@naru/observability';
import type { Clock, Steps, Timers, TurnEnd } from '@naru/runtime';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import type { GroupRecord } from '../records/group-record.ts';
import { isOfStreamsGroup, type StreamsGroupRecord } from '../records/streams-group-records.ts';
import { tombstonesFor } from '../streams/group-state.ts';
import type { StreamsDecision, StreamsHeartbeat, StreamsRefusal, StreamsResponse } from '../streams/group-types.ts';
import type { StreamsGroup } from '../streams/streams-group.ts';
import type { InternalTopic } from '../streams/topology.ts';
import { errorOf, type GroupShard } from './group-shard.ts';
import { HeartbeatPacer } from './heartbeat-pacer.ts';
import { type ShardLookup, usedByShareGroup } from './shard-lookup.ts';
import { SharedAssignments } from './shared-assignments.ts';
import { WaitingHeartbeats } from './waiting-heartbeats.ts';

export interface StreamsGroupsOptions {
  readonly shardFor: (groupId: string) => ShardLookup;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly turnEnd: TurnEnd;
  readonly logger: Logger;
}

export type StreamsResult = (StreamsResponse & { readonly ok: true }) | StreamsRefusal;

/** Creates topics with the permissions of a member. Returns an error message, or undefined on success. */
export type CreateTopics = (topics: readonly InternalTopic[]) => Promise<string | undefined>;

interface Found {
  readonly shard: GroupShard;
  readonly group: StreamsGroup;
}

/** The backoff after an attempt to create topics, so that a large group does not flood the controller. */
const creationPauseMs = 1_000;

/**
 * The streams groups of this broker (KIP-1071). Passes events to their state machines, writes the resulting records,
 * responds when the records are replicated, and creates missing internal topics.
 */
export class StreamsGroups {
  readonly #options: StreamsGroupsOptions;
  readonly #pacer: HeartbeatPacer;
  readonly #waiting: WaitingHeartbeats;
  readonly #assignments: SharedAssignments<StreamsGroup, readonly StreamsGroupRecord[]>;
  readonly #nextCreationMs = new WeakMap<StreamsGroup, number>();

  constructor(options: StreamsGroupsOptions) {
    this.#options = options;
    this.#pacer = new HeartbeatPacer(options);
    this.#waiting = new WaitingHeartbeats(options);
    this.#assignments = new SharedAssignments({
      ...options,
      write: (shard, group, records) => void this.#write({ shard, group }, records),
    });
  }

  /** A response that contains no change is delayed by up to `maxWaitMs`. */
  heartbeat(
    groupId: string,
    request: StreamsHeartbeat,
    maxWaitMs: number,
    createTopics: CreateTopics,
  ): Promise<StreamsResult> {
    return this.#pacer.run(groupId, request.memberEpoch, () =>
      this.#heartbeat(groupId, request, maxWaitMs, createTopics),
    );
  }

  async #heartbeat(
    groupId: string,
    request: StreamsHeartbeat,
    maxWaitMs: number,
    createTopics: CreateTopics,
  ): Promise<StreamsResult> {
    const found = this.#groupFor(groupId, request.memberEpoch === 0);
    if (!found.ok) return found;
    const { group } = found;
    // A new heartbeat replaces the member's waiting heartbeat.
    if (!group.isOvertaken(request)) this.#waiting.end(groupId, request.memberId);
    const decision = group.heartbeat(request, this.#options.clock.monotonicMs());
    this.#watch(found);
    const isDelayed = maxWaitMs > 0 && decision.ok && !decision.answer.hasChanges;
    const result = await (isDelayed ? this.#wait(found, request, maxWaitMs) : this.#execute(found, decision));
    // The response does not wait for the controller, because a slow controller must not cause sessions to expire.
    if (result.ok && result.memberEpoch > 0) void this.#createMissing(group, createTopics);
    return result;
  }

  /** Lets an administrator reassign the tasks of a killed instance before its session expires. */
  leaveNow(found: Found, memberId: string): 'UNKNOWN_MEMBER_ID' | 'COORDINATOR_NOT_AVAILABLE' | undefined {
    const records = found.group.remove(memberId);
    if (records.length === 0) return 'UNKNOWN_MEMBER_ID';
    void this.#write(found, records);
    return found.group.state.members.has(memberId) ? 'COORDINATOR_NOT_AVAILABLE' : undefined;
  }

  /** Topics were created or deleted, or have more partitions. */
  onTopicsChanged(): void {
    this.#waiting.allChanged();
  }

  *onActive(shard: GroupShard): Steps {
    for (const [id, state] of shard.committed.streamsGroups) {
      const group = shard.streamsGroups.get(id);
      if (group === undefined) shard.write(tombstonesFor(state.records(id)), () => undefined);
      else this.#watch({ shard, group });
      yield;
    }
  }

  onClosed(shard: GroupShard): void {
    this.#waiting.endGroups(shard.streamsGroups.keys());
  }

  /** Finds the group, or creates a group that is not in the shard yet. */
  #groupFor(groupId: string, isJoin: boolean): (Found & { readonly ok: true }) | StreamsRefusal {
    const found = this.#options.shardFor(groupId);
    if (!found.ok) return found;
    const { shard } = found;
    const group = shard.streamsGroups.get(groupId);
    if (group !== undefined) return { ok: true, shard, group };
    if (shard.isShareGroup(groupId)) return usedByShareGroup(groupId);
    if (!isJoin) return { ok: false, error: 'UNKNOWN_MEMBER_ID' };
    if ((shard.find(groupId)?.membersCount ?? 0) > 0) {
      const message = `Group ${groupId} is not a streams group. It can become one when its members have left.`;
      return { ok: false, error: 'GROUP_ID_NOT_FOUND', message };
    }
    return { ok: true, shard, group: shard.newStreamsGroup(groupId, []) };
  }

  /**
   * Writes even if there are no records, because the response may depend on earlier records that are not replicated
   * yet.
   */
  async #execute(found: Found, decision: StreamsDecision): Promise<StreamsResult> {
    if (!decision.ok) return decision;
    const outcome = await this.#write(found, decision.records);
    return outcome === 'committed' ? { ok: true, ...decision.answer } : { ok: false, error: errorOf[outcome] };
  }

  #write({ shard, group }: Found, records: readonly StreamsGroupRecord[]): Promise<WriteOutcome> {
    const isNew = shard.streamsGroups.get(group.id) !== group;
    const onAppended = (appended: readonly GroupRecord[]): void => {
      if (isNew) {
        shard.endGroup(group.id);
        shard.streamsGroups.set(group.id, group);
      }
      group.apply(appended.filter(isOfStreamsGroup), this.#options.clock.monotonicMs());
      this.#watch({ shard, group });
      this.#waiting.changed(group.id);
    };
    const all = isNew ? [...replacedRecords(shard, group.id), ...records] : records;
    return new Promise((resolve) => shard.write(all, resolve, onAppended, isNew));
  }

  #wait(found: Found, request: StreamsHeartbeat, maxWaitMs: number): Promise<StreamsResult> {
    const { shard, group } = found;
    return new Promise((resolve) => {
      this.#waiting.add(group.id, request.memberId, maxWaitMs, (trigger) => {
        if (trigger === 'over') {
          resolve({ ok: false, error: shard.isActive ? 'STALE_MEMBER_EPOCH' : 'NOT_COORDINATOR' });
          return true;
        }
        const decision = group.heartbeat(request, this.#options.clock.monotonicMs());
        this.#watch(found);
        if (trigger === 'changed' && decision.ok && !decision.answer.hasChanges) return false;
        resolve(this.#execute(found, decision));
        return true;
      });
    });
  }

  async #createMissing(group: StreamsGroup, createTopics: CreateTopics): Promise<void> {
    const { clock, logger } = this.#options;
    const { missing } = group.plan;
    if (missing.length === 0) group.creationProblem = undefined;
    if (missing.length === 0 || clock.monotonicMs() < (this.#nextCreationMs.get(group) ?? 0)) return;
    this.#nextCreationMs.set(group, Number.POSITIVE_INFINITY);
    const problem = await createTopics(missing).catch((error: unknown) => `They could not be created: ${error}`);
    this.#nextCreationMs.set(group, clock.monotonicMs() + creationPauseMs);
    if (problem === group.creationProblem) return;
    if (problem !== undefined)
      logger.warn({ group: group.id, problem }, 'could not create the topics of a streams group');
    group.creationProblem = problem;
    this.#waiting.changed(group.id);
  }

  /** Schedules what the group needs after an event. */
  #watch({ shard, group }: Found): void {
    void this.#assignments.request(shard, group);
    shard.watch(group, (nowMs) => {
      // The delays of the first assignment and of the endpoints end without a record.
      this.#waiting.changed(group.id);
      const records = group.tick(nowMs);
      if (records.length > 0) void this.#write({ shard, group }, records);
      void this.#assignments.request(shard, group);
    });
  }
}

/** Tombstones for all existing records under the id of a new streams group, except the offsets. */
function replacedRecords(shard: GroupShard, group: string): readonly GroupRecord[] {
  const classic: readonly GroupRecord[] = shard.classicGroups.has(group) ? [{ kind: 'group', group, value: null }] : [];
  const serverAssigned = shard.serverAssignedGroups.get(group)?.tombstones() ?? [];
  const outdated = tombstonesFor(shard.committed.streamsGroups.get(group)?.records(group) ?? []);
  return [...classic, ...serverAssigned, ...outdated];
}
