import { OffsetOutOfRangeError } from '@naru/client';
import { type Batch, batchesIn, type Fetched, recordsIn } from './batches.ts';
import type { Budget } from './budget.ts';
import type { Direction } from './cursor.ts';
import type { Extent } from './extents.ts';
import type { LogRecord } from './message.ts';

/** Fetches batches of a topic. The bytes are valid until `use` has finished. */
export type Fetch = <Result>(
  request: { partition: number; offset: number; maxBytes: number; isReadCommitted: boolean },
  use: (fetched: Fetched) => Promise<Result>,
) => Promise<Result>;

export interface ReadOptions {
  readonly direction: Direction;
  readonly budget: Budget;
  readonly fetch: Fetch;
}

/** Returns false to stop after this record. */
export type Visitor = (record: LogRecord) => boolean | Promise<boolean>;

/** Fetches start small, because a page needs only a few records of each partition. */
const fetchBytes = { first: 64 * 1_024, max: 1_048_576 };

/** Reads a partition forward or backward, and holds no more than one fetch response. */
export class PartitionReader {
  /** For `newer`, the next offset to read. For `older`, the offset after the next one to read. */
  position: number;
  readonly #extent: Extent;
  readonly #options: ReadOptions;
  readonly #isForward: boolean;
  #maxBytes = fetchBytes.first;
  #bytesPerOffset = 2_048;

  constructor(extent: Extent, offset: number, options: ReadOptions) {
    this.position = Math.min(Math.max(offset, extent.firstOffset), extent.endOffset);
    this.#extent = extent;
    this.#options = options;
    this.#isForward = options.direction === 'newer';
  }

  /** The number of offsets between a position and the end of the scan. */
  remainingFrom(position: number): number {
    return Math.max(0, this.#isForward ? this.#extent.endOffset - position : position - this.#extent.firstOffset);
  }

  /** Visits the records of one fetch. Returns false if it cannot advance, because the extent is out of date. */
  async read(visit: Visitor): Promise<boolean> {
    const { partition, firstOffset, stableOffset } = this.#extent;
    const before = this.position;
    // A log can only be read forward, so a backward scan estimates where a fetch must start to reach the position.
    const startAfter = (earliest: number): number =>
      Math.max(earliest, before - Math.ceil((0.85 * this.#maxBytes) / this.#bytesPerOffset));
    let offset = this.#isForward ? before : startAfter(Math.max(firstOffset, before > stableOffset ? stableOffset : 0));
    try {
      for (;;) {
        const isReadCommitted = offset < stableOffset;
        // Beyond the stable offset, a larger response is more likely to contain the markers.
        const maxBytes = isReadCommitted ? this.#maxBytes : fetchBytes.max;
        const reached = await this.#options.fetch({ partition, offset, maxBytes, isReadCommitted }, (fetched) =>
          this.#use(batchesIn(fetched, isReadCommitted, this.#extent), offset, visit),
        );
        if (this.position !== before || reached <= offset) return this.position !== before;
        offset = startAfter(reached);
      }
    } catch (error) {
      if (error instanceof OffsetOutOfRangeError) return false;
      throw error;
    }
  }

  /** Returns the offset after the batches. */
  async #use(batches: Batch[], from: number, visit: Visitor): Promise<number> {
    const [first, last] = [batches[0]?.header, batches.at(-1)?.header];
    if (first === undefined || last === undefined) return from;
    const [start, end] = [Math.min(from, first.baseOffset), last.lastOffset + 1];
    this.#bytesPerOffset = batches.reduce((sum, { bytes }) => sum + bytes.length, 0) / (end - start);
    if (!this.#isForward && end < this.position) return end;
    if (await this.#visit(this.#isForward ? batches : batches.reverse(), visit)) {
      this.#advanceTo(this.#isForward ? end : start);
      this.#maxBytes = Math.min(4 * this.#maxBytes, fetchBytes.max);
    }
    return end;
  }

  /** Returns true if it has visited all records. It always advances, even if the budget is spent. */
  async #visit(batches: readonly Batch[], visit: Visitor): Promise<boolean> {
    const { budget } = this.#options;
    const { partition, firstOffset, endOffset } = this.#extent;
    const [from, to] = this.#isForward ? [this.position, endOffset] : [firstOffset, this.position];
    for (const batch of batches) {
      if (budget.mustYield) await budget.yield();
      if (batch.header.lastOffset < from || batch.header.baseOffset >= to) continue;
      const records = recordsIn(batch, partition);
      for (const record of this.#isForward ? records : records.reverse()) {
        if (record.offset < from || record.offset >= to) continue;
        if (budget.mustYield) await budget.yield();
        budget.scanned++;
        budget.scannedBytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
        this.#advanceTo(this.#isForward ? record.offset + 1 : record.offset);
        const wantsMore = visit(record);
        if (!(typeof wantsMore === 'boolean' ? wantsMore : await wantsMore) || budget.isSpent) return false;
      }
    }
    return true;
  }

  #advanceTo(offset: number): void {
    this.position = Math.min(Math.max(offset, this.#extent.firstOffset), this.#extent.endOffset);
  }
}
