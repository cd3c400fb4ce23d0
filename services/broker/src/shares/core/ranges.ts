import { assert, binarySearch } from '@naru/runtime';
import type { RangeState } from './job-states.ts';

/** Consecutive offsets, including both ends. */
export interface Span {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

/** A share session, as the owner of locks. */
export interface Holder {
  readonly memberId?: string;
  /**
   * A member that uses gRPC. It renews its locks, so an expired lock means that it has crashed or stalled. It also
   * reports when a job runs alone, so that a crash need not cost its other jobs an attempt.
   */
  readonly isWorker: boolean;
  readonly writesDeadLetters: boolean;
  readonly ordersByKey?: boolean;
  readonly deadLetterTopic?: string | undefined;
  /** The suspect that it holds in any partition. Only `ShareState` changes this field. */
  suspect: Range | undefined;
}

export interface Lock {
  readonly holder: Holder;
  /** On the monotonic clock. */
  readonly untilMs: number;
  readonly isSuspect: boolean;
  /** The holder has reported that the job runs alone in its process. */
  readonly isIsolated: boolean;
}

/** How the last delivery has ended. A job without one counts as released. */
export type Outcome = 'released' | 'abandoned' | 'rejected' | 'exhausted';

/** What is stored about an unfinished job. */
export interface History {
  /** Without the delivery of the current lock. */
  readonly deliveryCount: number;
  /** The deliveries that have ended with a release. */
  readonly failureCount: number;
  readonly outcome: Outcome;
  /** On the wall clock. It is 0 unless the job is delayed. */
  readonly dueMs: number;
}

/** Unfinished offsets with the same history. */
export interface Range extends Span, History {
  readonly state: RangeState;
  /** Undefined unless the range is acquired. */
  readonly lock: Lock | undefined;
}

/** Such a job does not run again, but a worker may acquire it to write the letter. */
export function needsLetter({ outcome }: History): boolean {
  return outcome === 'rejected' || outcome === 'exhausted';
}

export function sizeOf({ firstOffset, lastOffset }: Span): number {
  return lastOffset - firstOffset + 1;
}

export function offsetsOf(span: Span): number[] {
  return Array.from({ length: sizeOf(span) }, (_, i) => span.firstOffset + i);
}

export function spanAt(offset: number): Span {
  return { firstOffset: offset, lastOffset: offset };
}

/** Disjoint ranges, ordered by a time and then by offset. The limit of unfinished records bounds their number. */
export class RangeList {
  readonly items: Range[] = [];
  offsetsCount = 0;
  readonly #timeOf: (range: Range) => number;

  constructor(timeOf: (range: Range) => number = () => 0) {
    this.#timeOf = timeOf;
  }

  get first(): Range | undefined {
    return this.items[0];
  }

  get firstTimeMs(): number {
    return this.first === undefined ? Number.POSITIVE_INFINITY : this.#timeOf(this.first);
  }

  add(range: Range): void {
    this.items.splice(this.#indexOf(this.#timeOf(range), range.firstOffset), 0, range);
    this.offsetsCount += sizeOf(range);
  }

  delete(range: Range): void {
    const [deleted] = this.items.splice(this.#indexOf(this.#timeOf(range), range.firstOffset), 1);
    assert(deleted === range, 'Q7: every range is in the list of its state, where fetches and timers find it');
    this.offsetsCount -= sizeOf(range);
  }

  /** Only for a list without times. */
  overlapping({ firstOffset, lastOffset }: Span): Range[] {
    const start = this.#indexOf(0, firstOffset);
    let end = start;
    while (end < this.items.length && (this.items[end] as Range).firstOffset <= lastOffset) end++;
    return this.items.slice(start, end);
  }

  #indexOf(timeMs: number, offset: number): number {
    return binarySearch(this.items.length, (i) => {
      const range = this.items[i] as Range;
      return (this.#timeOf(range) - timeMs || range.lastOffset - offset) >= 0;
    });
  }
}
