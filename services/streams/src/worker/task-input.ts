import type { CommittedOffset, Consumer, TopicPartition } from '@naru/client';
import type { Settings } from '../application/settings.ts';
import type { RecordQueue } from '../tasks/record-queue.ts';

/** One input partition of an active task. Tracks the consumer's position, and whether the task must wait for it. */
export class TaskInput {
  readonly place: TopicPartition;
  readonly queue: RecordQueue;
  committed: bigint | undefined;
  readonly #consumer: Consumer;
  readonly #settings: Settings;
  #isPaused = true;
  #hadRecordsAtMs: number | undefined;

  /** Moves the consumer to the committed offset. */
  constructor(
    { topic, partition, offset }: CommittedOffset,
    queue: RecordQueue,
    consumer: Consumer,
    settings: Settings,
  ) {
    this.place = { topic, partition };
    this.queue = queue;
    this.committed = offset;
    this.#consumer = consumer;
    this.#settings = settings;
    if (offset !== undefined) consumer.seek(this.place, offset);
    else if ((queue.source.offsetReset ?? settings.consumer.autoOffsetReset) === 'latest')
      consumer.seekToEnd([this.place]);
    else consumer.seekToBeginning([this.place]);
    this.regulate();
  }

  /** The number of unprocessed records, or undefined before the first fetch. */
  get lag(): number | undefined {
    const unfetched = this.#consumer.currentLag(this.place);
    return unfetched === undefined ? undefined : Number(unfetched) + this.queue.length;
  }

  get isEmpty(): boolean {
    return this.queue.length === 0;
  }

  /** Returns the offset after the records that the task has received, or -1 before the first fetch. */
  async fetchedUntil(): Promise<number> {
    return this.lag === undefined ? -1 : Number(await this.#consumer.position(this.place));
  }

  /** Whether other partitions must wait while this queue is empty, because an earlier record may still arrive. */
  expectsRecords(nowMs: number): boolean {
    const { maxTaskIdle } = this.#settings;
    if (maxTaskIdle < 0) return false;
    if (this.queue.length > 0 || this.#hadRecordsAtMs === undefined) this.#hadRecordsAtMs = nowMs;
    return this.#consumer.currentLag(this.place) !== 0n || nowMs - this.#hadRecordsAtMs < maxTaskIdle;
  }

  /** Called when no partition of the task has records. The wait restarts with the next record. */
  rest(): void {
    this.#hadRecordsAtMs = undefined;
  }

  /** Pauses the partition while enough of its records are buffered. */
  regulate(): void {
    const isFull = this.queue.length >= this.#settings.bufferedRecordsPerPartition;
    if (isFull === this.#isPaused) return;
    this.#isPaused = isFull;
    if (isFull) this.#consumer.pause([this.place]);
    else this.#consumer.resume([this.place]);
  }

  /**
   * Returns the offset of the next record to process. It skips transaction markers, so that the group's lag reaches 0.
   */
  async next(): Promise<bigint | undefined> {
    const { firstOffset, last } = this.queue;
    if (firstOffset !== undefined) return firstOffset;
    if (this.lag !== undefined) return this.#consumer.position(this.place);
    return last === undefined ? this.committed : last.offset + 1n;
  }
}
