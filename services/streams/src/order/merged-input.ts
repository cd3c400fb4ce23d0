import type { CommittedOffset, Consumer, ConsumerRecord } from '@naru/client';
import type { Settings } from '../application/settings.ts';
import { partitionName } from '../assignment/task-layout.ts';
import { decodeCommitMetadata } from '../tasks/commit-metadata.ts';
import { withProgress } from '../tasks/progress-header.ts';
import type { QueuedRecord } from '../tasks/record-queue.ts';
import type { StreamTask } from '../tasks/stream-task.ts';
import type { MergedTopic } from '../tasks/task-host.ts';
import { type Checkpoint, TaskInput } from '../worker/task-input.ts';
import { MergeBuffer } from './merge-buffer.ts';
import { Milestones } from './milestones.ts';
import type { Rank } from './rank-heap.ts';
import { noWatermark, type Watermark } from './watermarks.ts';

const milestonesMax = 1_024;

/** A partition that other tasks write. Its records reach the task in time order, once no earlier one can follow. */
export class MergedInput extends TaskInput {
  readonly name = partitionName(this.place);
  readonly #topic: MergedTopic;
  readonly #buffer: MergeBuffer;
  /** The watermarks up to which the partition has been read, and processed. */
  readonly #read = new Milestones<readonly Watermark[]>([noWatermark], milestonesMax);
  readonly #processed = new Milestones<readonly Watermark[]>([noWatermark], milestonesMax);
  #isWaiting = true;

  constructor(
    committed: CommittedOffset,
    task: StreamTask,
    consumer: Consumer,
    settings: Settings,
    topic: MergedTopic,
  ) {
    super(committed, task, consumer, settings);
    this.#topic = topic;
    const { merged } = decodeCommitMetadata(committed.metadata);
    // Java copies the entry to the offsets of the task's other topics.
    const cuts = merged?.get(committed.topic) ?? [];
    this.#buffer = new MergeBuffer(Number(committed.offset ?? 0), cuts, (offset) => consumer.seek(this.place, offset));
  }

  override get lag(): number | undefined {
    const { scanned, position, length } = this.#buffer;
    const unfetched = this.consumer.currentLag(this.place);
    if (unfetched === undefined && length === 0) return undefined;
    return Math.max(0, Number(unfetched ?? 0) - (scanned - position)) + this.length;
  }

  /** The queue receives further records only when it is empty. */
  override get isIncomplete(): boolean {
    return this.isEmpty;
  }

  /** Records that are not due cannot be held up. */
  override get isWhole(): boolean {
    return this.#isWaiting ? !this.#buffer.isFilling && !this.#hasDueRecord() : this.lag === this.queue.length;
  }

  override get length(): number {
    return this.#buffer.length + this.queue.length;
  }

  /** Without `isWaiting`, the partition is processed like any other as soon as the buffer is empty. */
  configure(mode: { readonly isWaiting: boolean; readonly isSorting: boolean; readonly bytesMax: number }): void {
    this.#isWaiting = mode.isWaiting;
    this.#buffer.bytesMax = mode.bytesMax;
    this.#buffer.sort(mode.isWaiting && mode.isSorting);
  }

  /** Receives the watermarks that hold once the partition has been read up to the offset `end`. */
  observe(end: number, watermarks: readonly Watermark[]): void {
    this.#read.add(end, watermarks);
    this.#processed.add(end, watermarks);
    this.#processed.reach(this.#buffer.checkpoint(this.queue.length).offset);
  }

  /** The watermarks already account for the transactions of the writers. */
  override get openTransactionOffset(): undefined {
    return undefined;
  }

  override add(record: ConsumerRecord): void {
    this.lastAddedOffset = record.offset;
    this.#buffer.add(withProgress(record, this.#topic));
  }

  /** Call this after each poll. */
  async advance(): Promise<void> {
    if (this.consumer.currentLag(this.place) !== undefined)
      this.#buffer.advance(Number(await this.consumer.position(this.place)));
    this.#read.reach(this.#buffer.scanned);
    if (this.length === 0) this.#processed.reach(this.#buffer.scanned);
  }

  /** Passes the records that are due to the task, once it has started the previous ones. */
  refill(): void {
    if (!this.isEmpty || !this.#hasDueRecord()) return;
    for (const record of this.#buffer.take(this.settings.bufferedRecordsPerPartition, this.#isDue))
      this.task.add(record);
  }

  override expectsRecords(nowMs: number): boolean {
    return this.#isWaiting || super.expectsRecords(nowMs);
  }

  override mayPrecede({ origin, record }: QueuedRecord): boolean {
    if (!this.#isWaiting || this.#buffer.isFilling || this.#hasDueRecord()) return true;
    const endOf = (index: number): number => this.#processed.value[index]?.moment.ends.get(partitionName(origin)) ?? 0;
    return this.#read.value.some(({ time }, index) => record.timestamp > time && origin.offset >= endOf(index));
  }

  /** The buffer holds records across its own seeks, so its cuts say what is finished. */
  override checkpoint(): Checkpoint {
    const { offset, cuts } = this.#buffer.checkpoint(this.queue.length);
    this.consumer.progressOf(this.place)?.finish(BigInt(offset));
    return { offset: this.#buffer.scanned === 0 && this.lag === undefined ? this.committed : BigInt(offset), cuts };
  }

  /** The buffer limits its own memory, and the next watermark may be any distance ahead. */
  protected override get isFull(): boolean {
    return this.#hasDueRecord();
  }

  #hasDueRecord(): boolean {
    const { first } = this.#buffer;
    return first !== undefined && this.#isDue(first);
  }

  /** The offset releases the records whose time no writer reaches, such as those of another producer. */
  readonly #isDue = ({ time, offset }: Rank): boolean => {
    for (const watermark of this.#read.value)
      if (time > watermark.time && offset >= (watermark.moment.ends.get(this.name) ?? 0))
        return !this.#buffer.isSorting;
    return true;
  };
}
