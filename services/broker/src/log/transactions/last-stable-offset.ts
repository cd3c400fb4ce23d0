import { Fifo } from '@naru/runtime';
import type { EndOffset } from '../log-types.ts';

/** A transaction whose marker is in the log. */
export interface Decided {
  readonly producerId: number;
  readonly firstOffset: number;
  readonly markerOffset: number;
}

/**
 * The transactions of a log whose result a consumer cannot know yet: they are open, or their marker is not below the
 * high watermark. Pure. Transactions begin in the order of the log, so the first one in each set is the earliest.
 */
export class UndecidedTransactions {
  /** First offsets. */
  readonly #open = new Set<number>();
  /** First offsets of the open ones and of `#decided`. */
  readonly #undecided = new Set<number>();
  /** Those with a marker that was not replicated when `lastStableOffset` was last called. */
  readonly #decided = new Fifo<Decided>();

  get openCount(): number {
    return this.#open.size;
  }

  /** The first offset of the earliest open transaction. */
  get firstOpen(): number | undefined {
    return firstOf(this.#open);
  }

  /** Those whose marker may not be replicated yet. */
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

  /** Replaces everything by the transactions of a snapshot, in any order. `open`: their first offsets. */
  load(open: readonly number[], unreplicated: readonly Decided[] = []): void {
    this.#open.clear();
    this.#undecided.clear();
    this.#decided.clear();
    const firstOffsets = [...open, ...unreplicated.map(({ firstOffset }) => firstOffset)];
    for (const offset of firstOffsets.sort((a, b) => a - b)) this.began(offset);
    for (const decided of unreplicated.toSorted((a, b) => a.markerOffset - b.markerOffset)) this.ended(decided);
  }
}

function firstOf(offsets: ReadonlySet<number>): number | undefined {
  for (const offset of offsets) return offset;
  return undefined;
}
