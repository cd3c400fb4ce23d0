import { Fifo, LazySet } from '@naru/runtime';
import type { EndOffset } from '../log-types.ts';

/** A transaction whose marker is in the log. */
export interface Decided {
  readonly producerId: number;
  readonly firstOffset: number;
  readonly markerOffset: number;
}

/**
 * Computes the last stable offset from the undecided transactions of a log: those that are open, or whose marker is not
 * yet below the high watermark. This class performs no I/O. Transactions are added in log order, so the first element
 * of each set is the earliest.
 */
export class UndecidedTransactions {
  /** The first offsets of the open transactions. */
  readonly #open = new LazySet<number>();
  /** The first offsets of the open transactions and of the transactions in `#decided`. */
  readonly #undecided = new LazySet<number>();
  /**
   * The transactions whose marker was not yet replicated when `lastStableOffset` was last called, ordered by marker
   * offset.
   */
  readonly #decided = new Fifo<Decided>();

  get openCount(): number {
    return this.#open.size;
  }

  /** The first offset of the earliest open transaction. */
  get firstOpen(): number | undefined {
    return firstOf(this.#open);
  }

  /** The transactions whose marker may not be replicated yet. */
  get unreplicated(): Iterable<Decided> {
    return this.#decided;
  }

  began(firstOffset: number): void {
    this.#open.add(firstOffset);
    this.#undecided.add(firstOffset);
  }

  ended(decided: Decided): void {
    this.#open.delete(decided.firstOffset);
    this.#decided.push(decided);
  }

  /**
   * The last stable offset: every transaction that has records below it has its marker below the high watermark. Call
   * it only with the high watermark of the log, which does not decrease without a truncation (row 47).
   */
  lastStableOffset(highWatermark: EndOffset): EndOffset {
    if (this.#undecided.size === 0) return highWatermark;
    for (let next = this.#decided.first; next !== undefined; next = this.#decided.first) {
      if (next.markerOffset >= highWatermark) break;
      this.#undecided.delete(next.firstOffset);
      this.#decided.shift();
    }
    return Math.min(highWatermark, firstOf(this.#undecided) ?? highWatermark);
  }

  /**
   * Replaces the state with the transactions of a snapshot, which may be in any order. `open` holds the first offsets
   * of the open transactions.
   */
  load(open: readonly number[], unreplicated: readonly Decided[] = []): void {
    this.#open.clear();
    this.#undecided.clear();
    this.#decided.clear();
    const firstOffsets = [...open, ...unreplicated.map(({ firstOffset }) => firstOffset)];
    for (const offset of firstOffsets.sort((a, b) => a - b)) this.began(offset);
    for (const decided of unreplicated.toSorted((a, b) => a.markerOffset - b.markerOffset)) this.ended(decided);
  }
}

function firstOf(offsets: Iterable<number>): number | undefined {
  for (const offset of offsets) return offset;
  return undefined;
}
