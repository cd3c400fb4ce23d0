import type { Logger } from '@naru/observability';
import type { activity } from '@naru/rpc';
import type { Clock } from '@naru/runtime';
import { type TopicImage, topicById } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { retainedStart } from '../../metadata/partition-state.ts';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import type { GroupShard } from '../coordinator/group-shard.ts';
import type { GroupRecord } from '../records/group-record.ts';
import type { LossRecord, LossValue } from '../records/loss-record.ts';
import type { StoredPartition } from '../share/group-state.ts';
import { describeProgress } from '../share/progress.ts';
import { lostIn, noLoss, type OvertakenSpan, withHead, withLost } from './loss-rules.ts';
import { keyOf, LossTable, type Place } from './loss-table.ts';

export interface ShardLossesOptions {
  readonly publisher: MetadataPublisher;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Requests a call of `settle`. */
  readonly onUnsettled: () => void;
}

export interface Loss extends Place, LossValue {
  readonly topic: string;
}

/** A place whose loss record may have to change. */
interface Unsettled extends Place {
  /** In ascending order. */
  spans: OvertakenSpan[];
}

/** A leader's count, with the offset at which the span began when the leader was asked. */
export type Counts = ReadonlyMap<OvertakenSpan, activity.DeletedCount & { readonly from: number }>;

/** Further deletions extend the last span, which bounds the memory while a leader does not respond. */
const spansMax = 64;

/**
 * Keeps the loss records of the groups in one active shard. It notes the committed offsets at the moment when a
 * deletion is recorded in the metadata, because the next commit of a running consumer hides what it has skipped.
 */
export class ShardLosses {
  readonly #shard: GroupShard;
  readonly #options: ShardLossesOptions;
  /** Includes the records that are not replicated yet, so that no write undoes an earlier one. */
  readonly #table = new LossTable();
  readonly #unsettled = new Map<string, Unsettled>();

  constructor(shard: GroupShard, options: ShardLossesOptions) {
    this.#shard = shard;
    this.#options = options;
    const { committed } = shard;
    for (const record of committed.losses.all) {
      this.#table.apply(record);
      this.#unsettle(record);
    }
    for (const group of committed.groupsWithOffsets) {
      for (const { topic, partition } of committed.allOffsetsOf(group)) {
        const topicId = options.publisher.image.topics.get(topic)?.id;
        if (topicId !== undefined) this.#checkOffset({ group, topicId, partition }, 0, 'stopped');
      }
    }
    for (const [group, { partitions }] of committed.shareGroups) {
      for (const { topicId, partition } of partitions) this.#unsettle({ group, topicId, partition });
    }
    committed.onApplied = (record) => this.#applied(record);
  }

  get all(): Loss[] {
    return this.#table.all.flatMap(({ value, ...place }) => {
      const topic = this.#topicOf(place)?.name;
      const isShown = topic !== undefined && value.lost + value.discarded > 0 && this.#hasPosition(place);
      return isShown ? { ...place, ...value, topic } : [];
    });
  }

  get unsettled(): readonly Readonly<Unsettled>[] {
    return [...this.#unsettled.values()];
  }

  /** Whether a share group has unfinished jobs below the recorded deletion. Only their leader can count them. */
  hasDeletedJobs(place: Place): boolean {
    const stored = this.#progressOf(place);
    const progress = stored && describeProgress(stored, undefined, 0);
    return progress !== undefined && progress.startOffset < this.#deletedBelow(place);
  }

  /** `from` is the end of the previous deletion. */
  deletionRecorded({ id: topicId, name }: TopicImage, partition: number, from: number): void {
    const { committed } = this.#shard;
    for (const group of committed.groupsWithOffsets) {
      if (committed.offset(group, name, partition)) this.#checkOffset({ group, topicId, partition }, from, 'stopped');
    }
    for (const [group, { topics }] of committed.shareGroups) {
      if (topics.get(topicId)?.has(partition)) this.#unsettle({ group, topicId, partition });
    }
  }

  topicsDeleted(): void {
    for (const place of this.#table.all) if (this.#topicOf(place) === undefined) this.#unsettle(place);
  }

  clear(losses: readonly Loss[]): Promise<WriteOutcome> {
    return this.#write(losses.map((loss) => recordOf(loss, { ...loss, lost: 0, discarded: 0 })));
  }

  /** Writes the losses that are decided. A place stays unsettled until its record needs no change. */
  settle(counts: Counts): void {
    const records: LossRecord[] = [];
    for (const [key, place] of this.#unsettled) {
      const before = this.#table.get(place);
      const after = this.#hasPosition(place) ? this.#counted(place, before ?? noLoss, counts) : null;
      if (after === null ? before !== undefined : after !== (before ?? noLoss)) records.push(recordOf(place, after));
      else if (after === null || (place.spans.length === 0 && !this.hasDeletedJobs(place))) this.#unsettled.delete(key);
    }
    if (records.length > 0) void this.#write(records);
    if (this.#unsettled.size > 0) this.#options.onUnsettled();
  }

  #counted(place: Unsettled, before: LossValue, counts: Counts): LossValue {
    const { clock } = this.#options;
    const [nowMs, wallMs] = [clock.monotonicMs(), Math.round(clock.wallMs())];
    const head = this.#progressOf(place)?.head;
    const reader = { committedOffset: this.#offsetOf(place) ?? -1, isReading: this.#isReading(place) };
    let value = head ? withHead(before, head, wallMs) : before;
    for (const span of place.spans) {
      const count = counts.get(span);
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

  #appended(record: LossRecord): void {
    const { group: groupId, partition, value } = record;
    const records = (value?.lost ?? 0) - (this.#table.get(record)?.lost ?? 0);
    if (records > 0) {
      const topic = this.#topicOf(record)?.name;
      this.#options.logger.warn({ groupId, topic, partition, records }, 'a group has lost records to a deletion');
    }
    this.#table.apply(record);
    const place = this.#unsettled.get(keyOf(record));
    if (place === undefined || value === null) return;
    place.spans = place.spans.filter(({ to }) => to > value.countedBelow);
    for (const span of place.spans) span.from = Math.max(span.from, value.countedBelow);
  }

  /** Runs for every commit, so the usual case is only a few lookups. */
  #applied(record: GroupRecord): void {
    if (record.kind === 'share-head') {
      const before = this.#table.get(record) ?? noLoss;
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
    if (this.#table.get(place) === undefined) return;
    this.#unsettle(place);
    // The shard is in the middle of applying a batch.
    void Promise.resolve().then(() => this.#write([recordOf(place, null)]));
  }

  #committedBelowDeletion(place: Place, offset: number): void {
    const span = this.#unsettled.get(keyOf(place))?.spans.find(({ from, to }) => from < offset && offset < to);
    if (span === undefined) this.#checkOffset(place, 0, 'reset');
    else Object.assign(span, { from: offset, sinceMs: this.#options.clock.monotonicMs() });
  }

  #checkOffset(place: Place, fromMin: number, unlessReading: OvertakenSpan['activity']): void {
    const [offset, to] = [this.#offsetOf(place) ?? -1, this.#deletedBelow(place)];
    if (offset < 0 || offset >= to) return;
    const { spans } = this.#unsettle(place);
    const last = spans.at(-1);
    const from = Math.max(offset, fromMin, last?.to ?? 0, this.#table.get(place)?.countedBelow ?? 0);
    if (from >= to) return;
    const activity = this.#isReading(place) ? 'reading' : unlessReading;
    if (last !== undefined && spans.length >= spansMax) last.to = to;
    else spans.push({ from, to, activity, sinceMs: this.#options.clock.monotonicMs() });
  }

  #unsettle({ group, topicId, partition }: Place): Unsettled {
    const key = keyOf({ group, topicId, partition });
    const place = this.#unsettled.get(key) ?? { group, topicId, partition, spans: [] };
    this.#unsettled.set(key, place);
    this.#options.onUnsettled();
    return place;
  }

  /** Streams purges its repartition topics after a transaction, whose offsets may reach this shard later. */
  #isReading({ group }: Place): boolean {
    return (this.#shard.find(group)?.membersCount ?? 0) > 0 || this.#shard.committed.undecided.has(group);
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

  #topicOf({ topicId }: Place): TopicImage | undefined {
    return topicById(this.#options.publisher.image, topicId);
  }
}

function deletedBelow(topic: TopicImage | undefined, partition: number): number {
  return retainedStart(topic?.partitions[partition]?.state) ?? 0;
}

function recordOf({ group, topicId, partition }: Place, value: LossValue | null): LossRecord {
  return { kind: 'loss', group, topicId, partition, value };
}
