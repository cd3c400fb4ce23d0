import type { CommittedOffset, Consumer, TopicPartition } from '@naru/client';
import type { Settings } from '../application/settings.ts';
import type { RecordQueue } from '../tasks/record-queue.ts';

/** One partition of an active task: where the consumer is in it, and whether the task has to wait for it. */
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

  /** Records that are not processed yet; undefined before the first fetch. */
  get lag(): number | undefined {
    const unfetched = this.#consumer.currentLag(this.place);
    return unfetched === undefined ? undefined : Number(unfetched) + this.queue.length;
  }

  /** Whether the other partitions have to wait when the queue is empty: a record with a lower time may still come. */
  expectsRecords(nowMs: number): boolean {
    const { maxTaskIdle } = this.#settings;
    if (maxTaskIdle < 0) return false;
    if (this.queue.length > 0 || this.#hadRecordsAtMs === undefined) this.#hadRecordsAtMs = nowMs;
    return this.#consumer.currentLag(this.place) !== 0n || nowMs - this.#hadRecordsAtMs < maxTaskIdle;
  }

  /** No partition of the task has records: the wait begins again with the next one. */
  rest(): void {
    this.#hadRecordsAtMs = undefined;
  }

  /** Pauses the partition while enough of its records wait. */
  regulate(): void {
    const isFull = this.queue.length >= this.#settings.bufferedRecordsPerPartition;
    if (isFull === this.#isPaused) return;
    this.#isPaused = isFull;
    if (isFull) this.#consumer.pause([this.place]);
    else this.#consumer.resume([this.place]);
  }

  /** The offset of the next record to process. It passes markers, so that the lag of the group reaches 0. */
  async next(): Promise<bigint | undefined> {
    const { first, last } = this.queue;
    if (first !== undefined) return first.origin.offset;
    if (this.lag !== undefined) return this.#consumer.position(this.place);
    return last === undefined ? this.committed : last.offset + 1n;
  }
}
