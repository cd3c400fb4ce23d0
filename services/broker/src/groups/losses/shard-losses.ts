import type { activity } from '@naru/rpc';
import type { Clock, Steps } from '@naru/runtime';
import { logStartOf } from '../../metadata/log-start.ts';
import { type TopicImage, topicById } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import type { GroupShard } from '../coordinator/group-shard.ts';
import type { GroupRecord } from '../records/group-record.ts';
import type { LossRecord, LossValue } from '../records/loss-record.ts';
import type { ShareValue } from '../records/share-group-records.ts';
import type { StoredPartition } from '../share/group-state.ts';
import { deadJobsOf, firstJobsOf } from '../share/progress.ts';
import { estimatedRecords, lostIn, noLoss, type OvertakenSpan, withHead, withLost, withReset } from './loss-rules.ts';
import { keyOf, type Place } from './loss-table.ts';

export interface ShardLossesOptions {
  readonly publisher: MetadataPublisher;
  readonly clock: Clock;
  /** Requests a round. `added` is the number of new places and spans. */
  readonly onUnsettled: (added: number) => void;
  /** Whether the broker may keep further spans in memory. */
  readonly hasRoom: () => boolean;
  readonly onLost: (loss: { groupId: string; topic: string | undefined; partition: number; records: number }) => void;
  /** Called when a loss record is replicated. */
  readonly onStored: () => void;
}

/** The partitions in which records were deleted, by topic id. */
export type Deletions = ReadonlyMap<string, ReadonlySet<number>>;

export interface Loss extends Place, LossValue {
  readonly topic: string;
}

/** A place whose loss record may have to change. */
interface Unsettled extends Place {
  /** In ascending order. */
  spans: OvertakenSpan[];
}

/** A leader's count, with the offset at which the span began when the leader was asked. */
export type Counts = Map<OvertakenSpan, activity.DeletedCount & { readonly from: number }>;

/** Further deletions extend the last span, which bounds the memory while a leader does not respond. */
const spansMax = 64;
const recordsPerWrite = 100;

/**
 * Keeps the loss records of the groups in one active shard. An uncounted loss follows from the stored state, so it
 * takes no memory until a sweep reaches it. A commit or a first member would hide it, and notes it beforehand.
 */
export class ShardLosses {
  /** Whether the next sweep must check all positions and loss records. */
  needsFullSweep = true;
  readonly #shard: GroupShard;
  readonly #options: ShardLossesOptions;
  /** The records that are not replicated yet, so that no write undoes an earlier one. */
  readonly #unreplicated = new Map<string, LossRecord>();
  readonly #unwritten: LossRecord[] = [];
  readonly #unsettled = new Map<string, Unsettled>();

  constructor(shard: GroupShard, options: ShardLossesOptions) {
    this.#shard = shard;
    this.#options = options;
    shard.committed.onApplying = (record, isOfTransaction) => this.#applying(record, isOfTransaction);
    shard.committed.onApplied = (record) => this.#applied(record);
  }

  ofGroup(group: string): Loss[] {
    return [...this.#shard.committed.losses.topics].flatMap(([topicId, groups]) =>
      (groups.get(group)?.partitions() ?? []).flatMap((partition) => {
        const place = { group, topicId, partition };
        const [topic, value = noLoss] = [this.#topicOf(place)?.name, this.#valueOf(place)];
        const isShown = topic !== undefined && value.lost + value.discarded > 0 && this.#hasPosition(place);
        return isShown ? { ...place, ...value, topic } : [];
      }),
    );
  }

  get unsettled(): readonly Readonly<Unsettled>[] {
    return [...this.#unsettled.values()];
  }

  /** The number of places, spans and unreplicated records in memory. */
  get load(): number {
    let load = this.#unreplicated.size;
    for (const { spans } of this.#unsettled.values()) load += 1 + spans.length;
    return load;
  }

  /** Whether a share group has unfinished or dead jobs below the recorded deletion. Only a leader counts them. */
  hasDeletedJobs(place: Place): boolean {
    const stored = this.#progressOf(place);
    if (!stored?.head) return false;
    const { unfinished, dead } = firstJobsOf(stored, 0);
    return Math.min(unfinished, dead) < this.#deletedBelow(place);
  }

  /** Notes the positions that the deletions have passed, and the loss records that have no position any more. */
  *sweep(deletions: Deletions): Steps {
    const { committed } = this.#shard;
    const only = this.needsFullSweep ? undefined : deletions;
    this.needsFullSweep = false;
    for (const group of committed.groupsWithOffsets) yield* this.#checkGroup(group, only);
    for (const [group, { partitions }] of committed.shareGroups) {
      for (const { topicId, partition } of partitions) {
        if (only === undefined || only.get(topicId)?.has(partition)) this.#unsettle({ group, topicId, partition });
      }
      yield;
    }
    for (const [topicId, groups] of committed.losses.topics) {
      if (only !== undefined && this.#topicOf({ topicId }) !== undefined) continue;
      for (const [group, losses] of groups) {
        const places = losses.partitions().map((partition) => ({ group, topicId, partition }));
        for (const place of places) if (!this.#hasPosition(place)) this.#unsettle(place);
        yield;
      }
    }
  }

  *#checkGroup(group: string, only?: Deletions, activity?: 'stopped'): Steps {
    for (const [name, offsets] of this.#shard.committed.offsetsOf(group)) {
      const topicId = this.#options.publisher.image.topics.get(name)?.id;
      if (topicId === undefined || only?.has(topicId) === false) continue;
      for (const partition of offsets.keys()) {
        if (only?.get(topicId)?.has(partition) !== false) this.#checkOffset({ group, topicId, partition }, activity);
      }
      yield;
    }
    yield;
  }

  clear(losses: readonly Loss[]): Promise<WriteOutcome> {
    return this.#write(losses.map((loss) => recordOf(loss, { ...loss, lost: 0, discarded: 0 })));
  }

  /**
   * Writes the losses that are decided. A place stays unsettled until its record needs no change. With `postpone`, the
   * undecided places that a later sweep can find again are passed to it instead, so that they do not hold up others.
   */
  *settle(counts: Counts, postpone?: (place: Place) => void): Steps {
    const keys = [...this.#unsettled.keys()];
    for (let from = 0; from < keys.length; from += recordsPerWrite) {
      const places = keys.slice(from, from + recordsPerWrite).flatMap((key) => this.#unsettled.get(key) ?? []);
      const records = places.flatMap((place) => this.#changeOf(place, counts) ?? []);
      if (records.length > 0) void this.#write(records);
      for (const place of places) {
        if (postpone && this.#canBeFoundAgain(place)) postpone(place);
        else if (!this.#isSettled(place)) continue;
        this.#unsettled.delete(keyOf(place));
      }
      yield;
    }
  }

  #changeOf(place: Unsettled, counts?: Counts): LossRecord | undefined {
    const before = this.#valueOf(place);
    if (!this.#hasPosition(place)) return before && recordOf(place, null);
    const after = this.#counted(place, before ?? noLoss, counts);
    return after === (before ?? noLoss) ? undefined : recordOf(place, after);
  }

  #isSettled(place: Unsettled): boolean {
    const isWaiting = (place.spans.length > 0 || this.hasDeletedJobs(place)) && this.#hasPosition(place);
    return !isWaiting && this.#changeOf(place) === undefined;
  }

  #canBeFoundAgain(place: Unsettled): boolean {
    if (place.spans.length === 0) return this.hasDeletedJobs(place);
    const from = Math.max(this.#offsetOf(place) ?? -1, this.#valueOf(place)?.countedBelow ?? 0);
    const isStopped = !this.#isReading(place) && place.spans.every(({ activity }) => activity === 'stopped');
    return isStopped && place.spans[0]?.from === from;
  }

  #counted(place: Unsettled, before: LossValue, counts?: Counts): LossValue {
    const { clock } = this.#options;
    const [nowMs, wallMs] = [clock.monotonicMs(), Math.round(clock.wallMs())];
    const head = this.#progressOf(place)?.head;
    const reader = { committedOffset: this.#offsetOf(place) ?? -1, isReading: this.#isReading(place) };
    let value = head ? withHead(before, head, wallMs) : before;
    for (const span of place.spans) {
      const count = counts?.get(span);
      if (count?.from !== span.from || count.endOffset < 0) break;
      const lost = lostIn(span, count, reader, nowMs);
      if (lost === undefined) break;
      // A follower can record a deletion long before the leader performs it. The group may read the rest meanwhile.
      const countedBelow = reader.committedOffset >= span.to ? span.to : count.endOffset;
      if (countedBelow > span.from) value = { ...withLost(value, lost, wallMs), countedBelow };
      if (countedBelow === span.to) continue;
      span.sinceMs = nowMs;
      break;
    }
    return value;
  }

  #write(records: readonly LossRecord[]): Promise<WriteOutcome> {
    return new Promise((resolve) => {
      this.#shard.write(records, resolve, (appended) => {
        for (const record of appended as typeof records) this.#appended(record);
      });
    });
  }

  /** For callers that run while the shard is in the middle of applying a batch. */
  #writeSoon(record: LossRecord): void {
    this.#appended(record);
    if (this.#unwritten.push(record) > 1) return;
    void Promise.resolve().then(() => {
      const records = new Set(this.#unwritten.splice(0).filter((one) => this.#unreplicated.get(keyOf(one)) === one));
      const onAppended = (appended: readonly GroupRecord[]): void => {
        for (const one of appended) records.delete(one as LossRecord);
      };
      this.#shard.write([...records], () => undefined, onAppended);
      for (const refused of records) this.#unreplicated.delete(keyOf(refused));
      this.needsFullSweep ||= records.size > 0;
      this.#options.onUnsettled(0);
    });
  }

  #appended(record: LossRecord): void {
    const { group: groupId, partition, value } = record;
    const records = (value?.lost ?? 0) - (this.#valueOf(record)?.lost ?? 0);
    if (records > 0) this.#options.onLost({ groupId, topic: this.#topicOf(record)?.name, partition, records });
    this.#unreplicated.set(keyOf(record), record);
    const place = this.#unsettled.get(keyOf(record));
    if (place === undefined || value === null) return;
    place.spans = place.spans.filter(({ to }) => to > value.countedBelow);
    for (const span of place.spans) span.from = Math.max(span.from, value.countedBelow);
  }

  /** Runs for every commit, so the usual case is only a few lookups. */
  #applying(record: GroupRecord, isOfTransaction: boolean): void {
    const { kind, group, value } = record;
    if (kind === 'offset' && value !== null) {
      const { partition } = record;
      const topic = this.#options.publisher.image.topics.get(record.topic);
      if (topic === undefined || deletedBelow(topic, partition) === 0) return;
      this.#checkOffset({ group, topicId: topic.id, partition }, isOfTransaction ? 'reading' : undefined);
    } else if (kind === 'group' || kind === 'consumer-member' || kind === 'streams-member') {
      const members = this.#storedMembersOf(group);
      // A group that changes its protocol has no stored members for a moment, although it keeps reading.
      const isLast = (kind === 'group' || members === 1) && members > 0 && value === null;
      const isFirst = members === 0 && value !== null;
      if (isFirst || isLast) Array.from(this.#checkGroup(group, undefined, isFirst ? 'stopped' : undefined));
    } else if (kind === 'share-head' && value?.sequence === 0) this.#resetting(record, value);
  }

  #resetting(place: Place, head: ShareValue<'share-head'>): void {
    const stored = this.#progressOf(place);
    if (!stored?.head?.discarded || stored.head.stateEpoch === head.stateEpoch) return;
    const before = withHead(this.#valueOf(place) ?? noLoss, stored.head, Math.round(this.#options.clock.wallMs()));
    const requeued = deadJobsOf(stored).filter(({ offset, hasLetter }) => offset >= head.nextOffset && !hasLetter);
    this.#writeSoon(recordOf(place, withReset(before, head, requeued.length)));
  }

  #applied(record: GroupRecord): void {
    if (record.kind === 'loss') {
      if (this.#unreplicated.get(keyOf(record)) === record) this.#unreplicated.delete(keyOf(record));
      this.#options.onStored();
    } else if (record.kind === 'share-head') {
      const before = this.#valueOf(record) ?? noLoss;
      if (record.value === null) this.#removed(record);
      else if (withHead(before, record.value, 0) !== before) this.#unsettle(record);
    } else if (record.kind === 'offset') {
      const { group, partition, value } = record;
      const topic = this.#options.publisher.image.topics.get(record.topic);
      if (topic === undefined || (value?.offset ?? -1) >= deletedBelow(topic, partition)) return;
      const place = { group, topicId: topic.id, partition };
      if (value === null) this.#removed(place);
      else this.#committedBelowDeletion(place, value.offset);
    }
  }

  /** A group that is created again with the same id does not inherit the losses. */
  #removed(place: Place): void {
    this.#unsettled.delete(keyOf(place));
    if (this.#valueOf(place) !== undefined) this.#writeSoon(recordOf(place, null));
  }

  #committedBelowDeletion(place: Place, offset: number): void {
    const span = this.#unsettled.get(keyOf(place))?.spans.find(({ from, to }) => from < offset && offset < to);
    if (span === undefined) this.#checkOffset(place, this.#isReading(place) ? 'reading' : 'reset');
    else Object.assign(span, { from: offset, sinceMs: this.#options.clock.monotonicMs() });
  }

  #checkOffset(place: Place, knownActivity?: OvertakenSpan['activity']): void {
    const [offset, to] = [this.#offsetOf(place) ?? -1, this.#deletedBelow(place)];
    if (offset < 0 || offset >= to) return;
    const { clock, hasRoom, onUnsettled } = this.#options;
    const before = this.#valueOf(place) ?? noLoss;
    if (before.countedBelow >= to) return;
    const spans = this.#unsettled.get(keyOf(place))?.spans ?? [];
    const last = spans.at(-1);
    const from = Math.max(offset, last?.to ?? 0, before.countedBelow);
    if (from >= to) return;
    const activity = knownActivity ?? (this.#isReading(place) ? 'reading' : 'stopped');
    if (hasRoom() && spans.length < spansMax) {
      this.#unsettle(place).spans = spans.concat({ from, to, activity, sinceMs: clock.monotonicMs() });
      onUnsettled(1);
    } else if (last !== undefined) last.to = to;
    else {
      // Commits arrive faster than the leaders count. An upper bound needs no memory.
      const lost = activity === 'reset' ? 0 : estimatedRecords(to - from);
      this.#writeSoon(recordOf(place, { ...withLost(before, lost, Math.round(clock.wallMs())), countedBelow: to }));
    }
  }

  #unsettle({ group, topicId, partition }: Place): Unsettled {
    const key = keyOf({ group, topicId, partition });
    this.#options.onUnsettled(this.#unsettled.has(key) ? 0 : 1);
    const place = this.#unsettled.get(key) ?? { group, topicId, partition, spans: [] };
    this.#unsettled.set(key, place);
    return place;
  }

  #valueOf(place: Place): LossValue | undefined {
    const record = this.#unreplicated.size === 0 ? undefined : this.#unreplicated.get(keyOf(place));
    return record === undefined ? this.#shard.committed.losses.get(place) : (record.value ?? undefined);
  }

  /** Streams purges its repartition topics after a transaction, whose offsets may reach this shard later. */
  #isReading({ group }: Place): boolean {
    return this.#storedMembersOf(group) > 0 || this.#shard.committed.undecided.has(group);
  }

  /** Unlike the members in memory, these change in the same order as the committed offsets. */
  #storedMembersOf(group: string): number {
    const { classicGroups, serverAssignedGroups, streamsGroups } = this.#shard.committed;
    const state = serverAssignedGroups.get(group) ?? streamsGroups.get(group);
    return classicGroups.get(group)?.members.length ?? state?.members.size ?? 0;
  }

  #hasPosition(place: Place): boolean {
    return this.#offsetOf(place) !== undefined || Boolean(this.#progressOf(place)?.head);
  }

  #offsetOf(place: Place): number | undefined {
    return this.#shard.committed.offset(place.group, this.#topicOf(place)?.name ?? '', place.partition)?.offset;
  }

  #progressOf({ group, topicId, partition }: Place): StoredPartition | undefined {
    return this.#shard.committed.shareGroups.get(group)?.topics.get(topicId)?.get(partition);
  }

  #deletedBelow(place: Place): number {
    return deletedBelow(this.#topicOf(place), place.partition);
  }

  #topicOf({ topicId }: Pick<Place, 'topicId'>): TopicImage | undefined {
    return topicById(this.#options.publisher.image, topicId);
  }
}

function deletedBelow(topic: TopicImage | undefined, partition: number): number {
  return logStartOf(topic?.partitions[partition]?.state).retained;
}

function recordOf({ group, topicId, partition }: Place, value: LossValue | null): LossRecord {
  return { kind: 'loss', group, topicId, partition, value };
}
