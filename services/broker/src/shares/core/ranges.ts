/** Consecutive offsets, including both ends. */
export interface Span {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

/** The values of `ShareRange.state` in `share_state.proto`. */
export const rangeStates = { available: 0, abandoned: 1, rejected: 2, exhausted: 3 } as const;

/** A share session, as the owner of locks. */
export interface Holder {
  /** A member that uses gRPC. It renews its locks, so an expired lock means that it has crashed or stalled. */
  readonly isWorker: boolean;
  readonly writesDeadLetters: boolean;
  /** The suspect that it holds in any partition. Only `ShareState` changes this field. */
  suspect: Range | undefined;
}

export interface Lock {
  readonly holder: Holder;
  /** On the monotonic clock. */
  readonly untilMs: number;
  readonly isSuspect: boolean;
}

/** Unfinished offsets with the same history. */
export interface Range extends Span {
  /** Without the delivery of the current lock. */
  readonly deliveryCount: number;
  readonly state: number;
  /** On the wall clock, or 0 if the range is not delayed. */
  readonly dueMs: number;
  readonly lock: Lock | undefined;
}

export function sizeOf({ firstOffset, lastOffset }: Span): number {
  return lastOffset - firstOffset + 1;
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
    this.items.splice(this.#indexOf(this.#timeOf(range), range.firstOffset), 1);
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
    let low = 0;
    let high = this.items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const range = this.items[middle] as Range;
      if ((this.#timeOf(range) - timeMs || range.lastOffset - offset) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
