import type { CommittedOffset, Consumer, ConsumerRecord, TopicPartition } from '@naru/client';
import type { Settings } from '../application/settings.ts';
import type { Cut } from '../tasks/commit-metadata.ts';
import type { QueuedRecord, RecordQueue } from '../tasks/record-queue.ts';
import type { StreamTask } from '../tasks/stream-task.ts';

/** While a task looks for outliers, small records may exceed the buffer's length, up to the memory of this size. */
const bufferedRecordBytes = 2_000;
const recordOverheadBytes = 400;

/** Where a task resumes a partition. */
export interface Checkpoint {
  readonly offset: bigint | undefined;
  readonly cuts?: readonly Cut[];
}

/** One input partition of an active task. Tracks the consumer's position, and whether the task must wait for it. */
export class TaskInput {
  readonly place: TopicPartition;
  readonly queue: RecordQueue;
  committed: bigint | undefined;
  protected readonly task: StreamTask;
  protected readonly consumer: Consumer;
  protected readonly settings: Settings;
  protected lastAddedOffset = -1n;
  #isPaused = false;
  /** The size of the largest record since the queue was empty. */
  #recordBytes = 0;
  #hadRecordsAtMs: number | undefined;

  /** Moves the consumer to the committed offset. */
  constructor({ topic, partition, offset }: CommittedOffset, task: StreamTask, consumer: Consumer, settings: Settings) {
    this.place = { topic, partition };
    this.task = task;
    this.queue = task.queueOf(topic);
    this.committed = offset;
    this.consumer = consumer;
    this.settings = settings;
    const startsAtEnd = (this.queue.source.offsetReset ?? settings.consumer.autoOffsetReset) === 'latest';
    if (offset !== undefined) consumer.seek(this.place, offset);
    else if (startsAtEnd) consumer.seekToEnd([this.place]);
    else consumer.seekToBeginning([this.place]);
    consumer.resume([this.place]);
  }

  /** The number of unprocessed records, or undefined before the first fetch. */
  get lag(): number | undefined {
    const unfetched = this.consumer.currentLag(this.place);
    return unfetched === undefined ? undefined : Number(unfetched) + this.queue.length;
  }

  get isEmpty(): boolean {
    return this.queue.length === 0;
  }

  /** Whether the task's choice of its next record depends on records of this partition that it does not have. */
  get isIncomplete(): boolean {
    return this.isEmpty || this.#readsToEnd;
  }

  /** Whether the queue has all unprocessed records. The lag of a partition that does not fit may be outdated. */
  get isWhole(): boolean {
    return this.lag === this.queue.length && this.#restFits;
  }

  /** The number of unprocessed records that have been fetched. */
  get length(): number {
    return this.queue.length;
  }

  /** The partition has all offsets before this one, as of the last fetch. */
  get knownEnd(): number {
    return Math.max(this.consumer.currentEnds(this.place).highWatermark, Number(this.lastAddedOffset) + 1);
  }

  /** The first offset that an open transaction hides from the consumer, as of the last fetch. */
  get openTransactionOffset(): number | undefined {
    const { readable, highWatermark } = this.consumer.currentEnds(this.place);
    return readable >= 0 && readable < highWatermark ? readable : undefined;
  }

  add(record: ConsumerRecord): void {
    this.lastAddedOffset = record.offset;
    let bytes = recordOverheadBytes + (record.key?.length ?? 0) + (record.value?.length ?? 0);
    for (const [, value] of record.headers) bytes += recordOverheadBytes + (value?.length ?? 0);
    this.#recordBytes = Math.max(this.isEmpty ? 0 : this.#recordBytes, bytes);
    this.task.add(record);
  }

  /** Whether the records that this partition expects may be earlier than a record of another partition. */
  mayPrecede(_: QueuedRecord): boolean {
    return true;
  }

  /** Whether other partitions must wait while this one is incomplete, because an earlier record may still arrive. */
  expectsRecords(nowMs: number): boolean {
    const { maxTaskIdle } = this.settings;
    if (maxTaskIdle < 0) return false;
    if (this.queue.length > 0 || this.#hadRecordsAtMs === undefined) this.#hadRecordsAtMs = nowMs;
    return this.consumer.currentLag(this.place) !== 0n || nowMs - this.#hadRecordsAtMs < maxTaskIdle;
  }

  /** Called when no partition of the task has records. The wait restarts with the next record. */
  rest(): void {
    this.#hadRecordsAtMs = undefined;
  }

  /** Pauses the partition while enough of its records are buffered. */
  regulate(): void {
    const { isFull } = this;
    if (isFull === this.#isPaused) return;
    this.#isPaused = isFull;
    if (isFull) this.consumer.pause([this.place]);
    else this.consumer.resume([this.place]);
  }

  /** Requires that the task awaits no promise, so that each record before the queue is finished or rewound. */
  checkpoint(): Checkpoint {
    const progress = this.consumer.progressOf(this.place);
    progress?.finish(this.task.running.rewound.get(this.place.topic) ?? this.queue.firstOffset);
    return { offset: progress?.toCommit?.offset ?? this.committed };
  }

  protected get isFull(): boolean {
    return this.queue.length >= this.settings.bufferedRecordsPerPartition && !this.#readsToEnd;
  }

  get #readsToEnd(): boolean {
    return this.task.suspects(this.queue) && this.#restFits;
  }

  get #restFits(): boolean {
    const share = Math.min(1, this.#recordBytes / bufferedRecordBytes);
    return share * (this.lag ?? this.length) < this.settings.bufferedRecordsPerPartition;
  }
}
