// A record that is far ahead waits at the front of its queue while other partitions overtake the records behind it.
// If a filter drops it, those records would be late for no reason. The filters are therefore called before its turn.
// They may have state, so that is avoided if the rest of the partition is known, and the record holds up none of it.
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
  /** Whether the queue has all remaining records of its partition. */
  readonly #isWhole: () => boolean;
  /** The timestamp of the latest dequeued record that is not known to be dropped. */
  #previousTime = -1;
  /** The verdict of the filters, if they have seen the first record. */
  #isDropped: boolean | undefined;
  /** The number of examined records behind the first, and the lowest timestamp of those that it holds up. */
  #examined = 0;
  #heldTime = Number.POSITIVE_INFINITY;

  constructor(queue: RecordQueue, drops: (record: AnyRecord) => boolean, graceMs: number, isWhole: () => boolean) {
    this.queue = queue;
    this.#drops = drops;
    this.#graceMs = graceMs;
    this.#isWhole = isWhole;
  }

  /** Whether the first record has jumped ahead, and the filters have not seen it. */
  get hasSuspect(): boolean {
    return this.#isDropped === undefined && this.#jumps(this.queue.first?.record.timestamp ?? -1);
  }

  /**
   * Whether a record before `time` may be behind the first record, and older than it by more than the grace period.
   * Undefined while the timestamps are being read.
   */
  holdsUp(time: number): boolean | undefined {
    const { queue } = this;
    if (queue.first === undefined || !this.hasSuspect) return false;
    // A run of outliers can have any length, and look like ordered records until it ends.
    if (!queue.canLookAhead || !this.#isWhole()) return true;
    const count = queue.lookAhead();
    if (count < queue.length - 1) return undefined;
    if (queue.isOrdered) return false;
    const end = queue.first.record.timestamp - this.#graceMs;
    for (; this.#examined < count; this.#examined++) {
      const behind = queue.timeBehind(this.#examined);
      if (behind >= 0 && behind < end) this.#heldTime = Math.min(this.#heldTime, behind);
    }
    return this.#heldTime < time;
  }

  /** Calls the filters before the turn of the first record. Returns whether they drop it. */
  preview(): boolean {
    this.#isDropped = this.#drops(this.queue.first!.record);
    return this.#isDropped;
  }

  /**
   * Call this before the first record is dequeued. Returns true if it has jumped ahead and is dropped. Its time does
   * not count then, because a cache or the option `timestamp` would pass it on.
   */
  takeTurn(record: AnyRecord): boolean {
    const isDropped = this.#isDropped ?? (this.#jumps(record.timestamp) && this.#drops(record));
    if (!isDropped && record.timestamp >= 0) this.#previousTime = record.timestamp;
    this.#isDropped = undefined;
    this.#examined = 0;
    this.#heldTime = Number.POSITIVE_INFINITY;
    return isDropped;
  }

  #jumps(timestamp: number): boolean {
    return timestamp > this.#previousTime + jumpMsMax;
  }
}
