import type { ConsumerRecord } from '@naru/client';
import type { Budget, OffsetRange } from './range-reader.ts';

/** The readable part of a partition, and where a scan starts in it. */
export interface ScanStart {
  readonly partition: number;
  readonly firstOffset: number;
  readonly endOffset: number;
  /** For `newer`, the next offset to read. For `older`, the offset after the next one to read. */
  readonly offset: number;
}

export interface ScanOptions {
  readonly direction: 'newer' | 'older';
  readonly limit: number;
  readonly budget: Budget;
  readonly matches: ((record: ConsumerRecord) => boolean) | undefined;
  /** Calls back for each record; returns how far the partitions were read. */
  readonly read: (
    ranges: readonly OffsetRange[],
    onRecord: (record: ConsumerRecord) => void,
  ) => Promise<ReadonlyMap<number, number>>;
}

export interface ScanResult {
  readonly records: readonly ConsumerRecord[];
  /** Where a scan in the same direction continues. */
  readonly offsets: ReadonlyMap<number, number>;
  readonly isAtEnd: boolean;
  readonly scanned: number;
}

/**
 * The initial number of offsets that are read from a partition. It is small, because record sizes are not known yet.
 */
const firstWindow = 4;
const windowGrowth = 4;

/**
 * Reads several partitions as one sequence in timestamp order, forward or backward, until `limit` records match. A log
 * can only be read forward, so a backward scan reads in windows. The windows grow if the filter excludes many records.
 */
export async function scan(starts: readonly ScanStart[], options: ScanOptions): Promise<ScanResult> {
  const { direction, limit, budget, matches, read } = options;
  const lanes = starts.map((start) => new Lane(start, direction));
  const byPartition = new Map(lanes.map((lane) => [lane.partition, lane]));
  const records: ConsumerRecord[] = [];
  let scanned = 0;
  let window = firstWindow;
  while (records.length < limit) {
    const dry = lanes.filter((lane) => lane.isDry);
    if (dry.length > 0 && !budget.isSpent) {
      const ranges = dry.map((lane) => lane.nextRange(window));
      const reached = await read(ranges, (record) => {
        scanned++;
        if (matches === undefined || matches(record)) byPartition.get(record.partition)?.add(record);
      });
      for (const [i, lane] of dry.entries()) lane.finish(ranges[i] as OffsetRange, reached.get(lane.partition));
      window = Math.max(1, Math.min(window * windowGrowth, budget.recordsLeft / lanes.length));
      continue;
    }
    // When the budget is exhausted, return the matches so far. The cursor keeps the position of the rest.
    const next = nextOf(lanes, direction);
    if (next === undefined) break;
    records.push(next.take());
  }
  return {
    records,
    offsets: new Map(lanes.map((lane) => [lane.partition, lane.offset])),
    isAtEnd: lanes.every((lane) => lane.isAtEnd),
    scanned,
  };
}

function nextOf(lanes: readonly Lane[], direction: ScanOptions['direction']): Lane | undefined {
  let best: Lane | undefined;
  for (const lane of lanes) {
    if (lane.time === undefined) continue;
    const isBefore =
      direction === 'newer' ? lane.time < (best?.time ?? Infinity) : lane.time > (best?.time ?? -Infinity);
    if (best === undefined || isBefore) best = lane;
  }
  return best;
}

/** One partition in a scan: the offsets that are still to be read, and the matches that are not returned yet. */
class Lane {
  readonly partition: number;
  readonly #start: ScanStart;
  readonly #isForward: boolean;
  #found: ConsumerRecord[] = [];
  #taken = 0;
  #unread: number;

  constructor(start: ScanStart, direction: ScanOptions['direction']) {
    this.partition = start.partition;
    this.#start = start;
    this.#isForward = direction === 'newer';
    this.#unread = Math.min(Math.max(start.offset, start.firstOffset), start.endOffset);
  }

  get #isRead(): boolean {
    return this.#isForward ? this.#unread >= this.#start.endOffset : this.#unread <= this.#start.firstOffset;
  }

  get isDry(): boolean {
    return this.#taken === this.#found.length && !this.#isRead;
  }

  get isAtEnd(): boolean {
    return this.#taken === this.#found.length && this.#isRead;
  }

  /** The timestamp of the next match. */
  get time(): number | undefined {
    return this.#found[this.#taken]?.timestamp;
  }

  get offset(): number {
    const next = this.#found[this.#taken];
    if (next === undefined) return this.#unread;
    return Number(next.offset) + (this.#isForward ? 0 : 1);
  }

  nextRange(window: number): OffsetRange {
    const { partition } = this;
    this.#found = [];
    this.#taken = 0;
    if (this.#isForward)
      return { partition, from: this.#unread, to: Math.min(this.#start.endOffset, this.#unread + window) };
    return { partition, from: Math.max(this.#start.firstOffset, this.#unread - window), to: this.#unread };
  }

  add(record: ConsumerRecord): void {
    this.#found.push(record);
  }

  /**
   * `reached` is the offset up to which the range was read. A backward scan repeats a range that was not read fully.
   */
  finish(range: OffsetRange, reached: number | undefined): void {
    if (this.#isForward) {
      this.#unread = reached ?? range.from;
    } else if (reached === range.to) {
      this.#unread = range.from;
      this.#found.reverse();
    } else {
      this.#found = [];
    }
  }

  take(): ConsumerRecord {
    return this.#found[this.#taken++] as ConsumerRecord;
  }
}
