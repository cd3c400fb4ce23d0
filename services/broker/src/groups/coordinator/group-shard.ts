import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import { Alarm, type Clock, type Deadlines, longWorkOf, type Steps, type Timers, type TurnEnd } from '@naru/runtime';
import type { MemoryBudget } from '../../memory/budget.ts';
import type { Partition } from '../../replication/partition.ts';
import { type Replay, StateLog } from '../../state-topics/state-log.ts';
import type { Marker, TransactionOfWrite } from '../../state-topics/transactional-writes.ts';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import type { GroupContext, GroupEffect } from '../classic/group-types.ts';
import type { GroupMetadataValue } from '../records/group-metadata-value.ts';
import { type ConsumerGroupRecord, decodeRecord, encodeRecord, type GroupRecord } from '../records/group-record.ts';
import type { ShareGroupRecord } from '../records/share-group-records.ts';
import type { StreamsGroupRecord } from '../records/streams-group-records.ts';
import type { ServerAssignedGroupSettings } from '../server-assigned/group-types.ts';
import { ServerAssignedGroup } from '../server-assigned/server-assigned-group.ts';
import type { TopicCatalog } from '../server-assigned/topic-catalog.ts';
import { ShareGroup } from '../share/share-group.ts';
import type { ShareSettings } from '../share/share-settings.ts';
import type { StreamsGroupSettings } from '../streams/group-types.ts';
import { StreamsGroup } from '../streams/streams-group.ts';
import { CommittedState } from './committed-state.ts';
import { MemberMemory } from './member-memory.ts';
import type { OffsetRecord } from './pending-transactional-offsets.ts';

/** The error that a member receives if its records were not replicated. */
export const errorOf = {
  'not-available': 'COORDINATOR_NOT_AVAILABLE',
  'not-coordinator': 'NOT_COORDINATOR',
  'too-large': 'MESSAGE_TOO_LARGE',
} as const satisfies Record<Exclude<WriteOutcome, 'committed'>, string>;

export interface GroupShardOptions {
  readonly partition: Partition;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  readonly context: GroupContext;
  readonly serverAssignedSettings: ServerAssignedGroupSettings;
  readonly streamsSettings: (groupId: string) => StreamsGroupSettings;
  readonly shareSettings: (groupId: string) => ShareSettings;
  readonly catalog: TopicCatalog;
  readonly commitTimeoutMs: number;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  /** Executes effects that result from loading or closing the group rather than from a request. */
  readonly run: (shard: GroupShard, group: ClassicGroup, effects: readonly GroupEffect[]) => void;
  readonly onActive: (shard: GroupShard) => Steps;
  readonly onClosed: (shard: GroupShard) => void;
}

/**
 * The groups of one partition of `__consumer_offsets`, during one leader epoch of this broker (rows 50, 51). When the
 * epoch ends, waiting requests fail with NOT_COORDINATOR.
 */
export class GroupShard {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  /** The contents of the log up to the high watermark. */
  readonly committed = new CommittedState(() => this.#options.clock.wallMs());
  readonly memory: MemberMemory;
  /** Classic groups. A group id is in at most one of these three maps. */
  readonly classicGroups = new Map<string, ClassicGroup>();
  /** Server-assigned groups. */
  readonly serverAssignedGroups = new Map<string, ServerAssignedGroup>();
  readonly streamsGroups = new Map<string, StreamsGroup>();
  /**
   * An earlier release skips the records of share groups, and may have created another group with the same id. Both
   * groups then keep their state.
   */
  readonly shareGroups = new Map<string, ShareGroup>();
  /** The last group with a record that exceeded `max.message.bytes`. */
  oversized: { readonly group: string; readonly bytesMax: number; readonly atMs: number } | undefined;
  readonly #options: GroupShardOptions;
  readonly #log: StateLog<GroupRecord>;
  /** Only groups with a deadline have an alarm, so abandoned groups cost no time. */
  readonly #alarms = new Map<object, Alarm>();
  #isRestored = false;

  constructor(options: GroupShardOptions) {
    const { partition, clock, deadlines, turnEnd, commitTimeoutMs, logger } = options;
    this.#options = options;
    this.partition = partition;
    this.leaderEpoch = partition.leaderEpoch;
    this.memory = new MemberMemory(options.memory, this);
    this.#log = new StateLog({
      partition,
      clock,
      deadlines,
      turnEnd,
      writeTimeoutMs: commitTimeoutMs,
      logger,
      contents: 'groups',
      codec: { encode: encodeRecord, decode: decodeRecord },
      apply: (record, origin) => this.committed.apply(record, origin),
      applyMarker: (marker) => this.committed.applyMarker(marker),
      onActive: () => void this.work(this.#activate()),
      onClosing: () => {
        for (const alarm of this.#alarms.values()) alarm.close();
        for (const group of this.classicGroups.values())
          if (!group.isEmpty) options.run(this, group, group.end('NOT_COORDINATOR'));
      },
      onClosed: () => options.onClosed(this),
    });
  }

  /** The shard serves requests, and the partition is still in the shard's leader epoch. */
  get isActive(): boolean {
    return this.#isRestored && this.#log.isActive;
  }

  get isLoading(): boolean {
    return !this.#isRestored && !this.isClosed;
  }

  get isClosed(): boolean {
    return this.#log.isClosed;
  }

  load(replay: Replay): Promise<void> {
    return this.#log.load(replay);
  }

  /** Abandons `work` at the end of the leader epoch. */
  *whileActive(work: Steps): Steps {
    while (this.#log.isActive && !work.next().done) yield;
  }

  /** Runs long work, at most until the end of the leader epoch. */
  work(steps: Steps): Promise<void> {
    return longWorkOf(this.#options).run(this.whileActive(steps));
  }

  /** Whether the shard is active, and the group has not been removed or replaced. */
  holds(group: { readonly id: string }): boolean {
    return this.isActive && (this.find(group.id) === group || this.shareGroups.get(group.id) === group);
  }

  /** Calls `tick` at each deadline of the group. Must be called whenever the next deadline may have become earlier. */
  watch(group: { readonly id: string; readonly nextDeadlineMs: number }, tick: (nowMs: number) => void): void {
    if (group.nextDeadlineMs === Number.POSITIVE_INFINITY || !this.holds(group)) return;
    const { clock, timers } = this.#options;
    const ring = (): void => {
      this.#alarms.delete(group);
      void longWorkOf(this.#options).each([group], () => {
        if (this.holds(group)) tick(clock.monotonicMs());
        this.watch(group, tick);
      });
    };
    const alarm = this.#alarms.get(group) ?? new Alarm(clock, timers, ring);
    this.#alarms.set(group, alarm);
    alarm.by(group.nextDeadlineMs);
  }

  *#activate(): Steps {
    const { logger, onActive } = this.#options;
    for (const [id, value] of this.committed.classicGroups) {
      this.restoreGroup(id, value);
      yield;
    }
    for (const [id, state] of this.committed.serverAssignedGroups) {
      this.serverAssignedGroups.set(id, this.newServerAssignedGroup(id, state.records(id)));
      yield;
    }
    for (const [id, state] of this.committed.streamsGroups) {
      // An earlier release skips these records, and may have created another group with this id. That group takes
      // precedence.
      if (this.find(id) === undefined) this.streamsGroups.set(id, this.newStreamsGroup(id, state.records(id)));
      yield;
    }
    for (const [id, state] of this.committed.shareGroups)
      yield this.#applyShare(this.newShareGroup(id), state.records(id));
    const groups = this.groups.length + this.shareGroups.size;
    logger.info({ partition: this.partition.index, leaderEpoch: this.leaderEpoch, groups }, 'coordinating groups');
    this.#isRestored = true;
    yield* onActive(this);
  }

  groupOf(id: string): ClassicGroup {
    const existing = this.classicGroups.get(id);
    if (existing !== undefined) return existing;
    const group = new ClassicGroup(id, this.#options.context);
    this.classicGroups.set(id, group);
    return group;
  }

  /** Finds a group of any kind that commits offsets. */
  find(id: string): ClassicGroup | ServerAssignedGroup | StreamsGroup | undefined {
    return this.classicGroups.get(id) ?? this.serverAssignedGroups.get(id) ?? this.streamsGroups.get(id);
  }

  get groups(): readonly (ClassicGroup | ServerAssignedGroup | StreamsGroup)[] {
    return [...this.classicGroups.values(), ...this.serverAssignedGroups.values(), ...this.streamsGroups.values()];
  }

  /** Creates a server-assigned group. The group is added to the shard only when its first records are in the log. */
  newServerAssignedGroup(id: string, records: readonly ConsumerGroupRecord[]): ServerAssignedGroup {
    const { serverAssignedSettings, catalog, clock } = this.#options;
    return ServerAssignedGroup.restore(id, records, serverAssignedSettings, catalog, clock.monotonicMs());
  }

  /** Like `newServerAssignedGroup`. */
  newStreamsGroup(id: string, records: readonly StreamsGroupRecord[]): StreamsGroup {
    const { streamsSettings, catalog, clock } = this.#options;
    const group = new StreamsGroup(id, () => streamsSettings(id), catalog);
    group.apply(records, clock.monotonicMs());
    return group;
  }

  /** Like `newServerAssignedGroup`. */
  newShareGroup(id: string): ShareGroup {
    return new ShareGroup(id, () => this.#options.shareSettings(id), this.#options.catalog);
  }

  hasOtherThanShareGroup(id: string): boolean {
    if (this.find(id) !== undefined || this.committed.has(id)) return true;
    for (const { kind, group } of this.pendingRecords()) if (kind === 'offset' && group === id) return true;
    return false;
  }

  /** Even an empty share group keeps its id from other kinds of groups, as in Kafka. */
  isShareGroup(id: string): boolean {
    return this.shareGroups.has(id) && !this.hasOtherThanShareGroup(id);
  }

  /** Applies the records to the group as they are appended, and resolves when all its records are replicated. */
  writeShare(group: ShareGroup, records: readonly ShareGroupRecord[], isAtomic = true): Promise<KafkaErrorName> {
    return new Promise((resolve) => {
      const done = (outcome: WriteOutcome): void => resolve(outcome === 'committed' ? 'NONE' : errorOf[outcome]);
      this.write(records, done, (appended) => this.#applyShare(group, appended as typeof records), isAtomic);
    });
  }

  /** Like `writeShare` for several changes. Each is atomic, and they share batches as far as their size allows. */
  writeShareChanges(group: ShareGroup, changes: readonly (readonly ShareGroupRecord[])[]): Promise<KafkaErrorName[]> {
    return new Promise((resolve) => {
      // The log refuses a batch for its size at once, so the halves keep their place among the writes.
      const done = (outcome: WriteOutcome): void => {
        if (outcome === 'too-large' && changes.length > 1) {
          const halves = [changes.slice(0, changes.length >> 1), changes.slice(changes.length >> 1)];
          resolve(Promise.all(halves.map((half) => this.writeShareChanges(group, half))).then((all) => all.flat()));
        } else resolve(changes.map(() => (outcome === 'committed' ? 'NONE' : errorOf[outcome])));
      };
      this.write(changes.flat(), done, (appended) => this.#applyShare(group, appended as ShareGroupRecord[]), true);
    });
  }

  #applyShare(group: ShareGroup, records: readonly ShareGroupRecord[]): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const record of records) group.apply(record, nowMs);
    if (group.state.isBlank) this.#remove(this.shareGroups, group.id);
    else this.shareGroups.set(group.id, group);
  }

  /**
   * Deletes a group without members and keeps its offsets, so that a group of another kind can replace it. Returns
   * false when the group remains.
   */
  removeIfEmpty(group: ServerAssignedGroup | StreamsGroup): boolean {
    if (group.membersCount > 0) return false;
    this.write(
      group.tombstones(),
      () => undefined,
      () => this.endGroup(group.id),
    );
    return this.find(group.id) === undefined;
  }

  /** Adds a classic group with the contents of its record. */
  restoreGroup(id: string, value: GroupMetadataValue): ClassicGroup {
    const group = ClassicGroup.restore(id, value, this.#options.context, this.#options.clock.monotonicMs());
    this.classicGroups.set(id, group);
    return group;
  }

  /** Removes a group that has no state to remember. */
  forgetIfBlank(group: ClassicGroup): void {
    if (group.isBlank && this.classicGroups.get(group.id) === group) this.#remove(this.classicGroups, group.id);
  }

  /** The alarm would keep the group in memory until the sessions of its former members had expired. */
  #remove(groups: Map<string, object>, id: string): void {
    const group = groups.get(id);
    if (group === undefined) return;
    this.#alarms.get(group)?.close();
    this.#alarms.delete(group);
    groups.delete(id);
  }

  /** Removes the group. Later requests create a new group. */
  endGroup(id: string): void {
    this.#remove(this.serverAssignedGroups, id);
    this.#remove(this.streamsGroups, id);
    this.endClassicGroup(id, 'UNKNOWN_MEMBER_ID');
  }

  endClassicGroup(id: string, error: 'UNKNOWN_MEMBER_ID' | 'REBALANCE_IN_PROGRESS'): void {
    const group = this.classicGroups.get(id);
    if (group === undefined) return;
    this.#remove(this.classicGroups, id);
    this.#options.run(this, group, group.end(error));
  }

  /** See `StateLog.write`. A group keeps its assignment while a larger one does not fit into the memory. */
  write(
    records: readonly GroupRecord[],
    done: (outcome: WriteOutcome) => void,
    onAppended?: (records: readonly GroupRecord[]) => void,
    isAtomic = false,
  ): void {
    const onDone = (outcome: WriteOutcome): void => {
      // The clients of commits and of atomic writes receive an error that names the cause.
      if (outcome === 'too-large' && !isAtomic && records[0]!.kind !== 'offset') this.#tooLarge(records[0]!.group);
      done(outcome);
    };
    if (this.memory.admitsAssignment(records)) this.#log.write(records, onDone, onAppended, isAtomic);
    else done('not-available');
  }

  #tooLarge(group: string): void {
    const { logger, clock } = this.#options;
    logger.error({ group }, 'the metadata of a group exceeds max.message.bytes');
    this.oversized = { group, bytesMax: this.partition.log.config['max.message.bytes'], atMs: clock.monotonicMs() };
  }

  /** See `StateLog.writeInTransaction`. */
  writeInTransaction(
    records: readonly GroupRecord[],
    transaction: TransactionOfWrite,
  ): Promise<WriteOutcome | KafkaErrorName> {
    return this.#log.writeInTransaction(records, transaction);
  }

  markersAppended(markers: readonly Marker[], endOffset: number): void {
    this.#log.markersAppended(markers, endOffset);
  }

  pendingRecords(): Iterable<GroupRecord> {
    return this.#log.pendingRecords();
  }

  /** Offsets in the log that may still take effect: their transaction is open, or they are not replicated yet. */
  pendingOffsets(): readonly OffsetRecord[] {
    const unreplicated = [...this.pendingRecords()].filter((record) => record.kind === 'offset');
    return [...this.committed.undecided.all, ...unreplicated.filter(({ value }) => value !== null)];
  }

  close(): void {
    this.#log.close();
  }
}
