// A record that is far ahead waits at the front of its queue while other partitions overtake the records behind it.
// If a filter drops it, those records would be late for no reason. Filters may have state, so they are called before a
// record's turn only if the partition shows that the record is out of order, or a full buffer may hide that.
import type { StreamRecord } from '../record.ts';
import type { RecordQueue } from './record-queue.ts';

type AnyRecord = StreamRecord<unknown, unknown>;

/** A smaller step between two records of a partition is not examined. */
const jumpMsMax = 1_000;

/** Decides when the leading filters are asked about the first record of one queue. */
export class Outliers {
  readonly queue: RecordQueue;
  readonly #drops: (record: AnyRecord) => boolean;
  readonly #graceMs: number;
  readonly #bufferedMax: number;
  /** The timestamp of the latest dequeued record that is not known to be dropped. */
  #previousTime = -1;
  /** The verdict of the filters, if they have seen the first record. */
  #isDropped: boolean | undefined;
  /** The number of examined records behind the first, and the lowest timestamp of those that it holds up. */
  #examined = 0;
  #heldTime = Number.POSITIVE_INFINITY;

  constructor(queue: RecordQueue, drops: (record: AnyRecord) => boolean, graceMs: number, bufferedMax: number) {
    this.queue = queue;
    this.#drops = drops;
    this.#graceMs = graceMs;
    this.#bufferedMax = bufferedMax;
  }

  /** Whether the first record has jumped ahead, and the filters have not seen it. */
  get hasSuspect(): boolean {
    return this.#isDropped === undefined && this.#jumps(this.queue.first?.record.timestamp ?? -1);
  }

  /** Whether a record before `time` is behind the first record, and older than it by more than the grace period. */
  holdsUp(time: number): boolean {
    const { queue } = this;
    if (queue.first === undefined || !this.hasSuspect) return false;
    const count = queue.lookAhead();
    if (queue.length >= this.#bufferedMax && !queue.isReading && this.#mayBeRun(count, time)) return true;
    if (queue.isOrdered) return false;
    // A record that is late in any case says nothing about the first one.
    const from = Math.max(0, this.#previousTime - Math.max(jumpMsMax, this.#graceMs));
    const end = queue.first.record.timestamp - this.#graceMs;
    for (; this.#examined < count; this.#examined++) {
      const behind = queue.timeBehind(this.#examined);
      if (behind >= from && behind < end) this.#heldTime = Math.min(this.#heldTime, behind);
    }
    return this.#heldTime < time;
  }

  /** Calls the filters before the turn of the first record. Returns whether they drop it. */
  preview(): boolean {
    this.#isDropped = this.#drops(this.queue.first!.record);
    return this.#isDropped;
  }

  /**
   * Call this for each dequeued record, with the partition time before it. Returns true if the record has jumped ahead
   * and is dropped. Its time does not count then, because a cache would pass it on as the progress of the task.
   */
  takeTurn(record: AnyRecord, partitionTime: number): boolean {
    const isDropped = this.#isDropped ?? (this.#jumps(record.timestamp) && this.#drops(record));
    if (this.#isDropped) this.queue.rewind(partitionTime);
    else if (isDropped) this.queue.partitionTime = partitionTime;
    else if (record.timestamp >= 0) this.#previousTime = record.timestamp;
    this.#isDropped = undefined;
    this.#examined = 0;
    this.#heldTime = Number.POSITIVE_INFINITY;
    return isDropped;
  }

  /**
   * A run of records from a wrong clock can fill the buffer. If the buffer covers more time than the clock is ahead,
   * the end of the run is seen before anything becomes late.
   */
  #mayBeRun(count: number, time: number): boolean {
    const { timestamp } = this.queue.first!.record;
    const coveredMs = count === 0 ? 0 : this.queue.timeBehind(count - 1) - timestamp;
    return timestamp - Math.max(time, this.#previousTime) > this.#graceMs + Math.max(0, coveredMs);
  }

  #jumps(timestamp: number): boolean {
    return timestamp > this.#previousTime + jumpMsMax;
  }
}
