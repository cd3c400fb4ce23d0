import type { Clock, Timers } from '@naru/runtime';

/** The time available to client requests in one turn of the event loop. The step that exceeds it runs to completion. */
const turnMsMax = 10;
/** The number of list entries that take a few milliseconds to process. */
const sliceItems = 1_000;

/**
 * Shares the event loop between client requests and all other work. When requests have used their time, further steps
 * wait for the next turn, so that timers, heartbeats and replication run in between.
 */
export class RequestScheduler {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timers: Pick<Timers, 'nextTurn'>;
  readonly #waiting: (() => void)[] = [];
  #spentMs = 0;
  #isScheduled = false;
  /** When the waiting steps of the current turn began. Undefined if no step has waited. */
  #resumedMs: number | undefined;
  #isYielding = false;

  constructor({ clock, timers }: { clock: Pick<Clock, 'monotonicMs'>; timers: Pick<Timers, 'nextTurn'> }) {
    this.#clock = clock;
    this.#timers = timers;
  }

  /** True if further steps must be deferred with `later`. */
  get isSpent(): boolean {
    if (this.#spentMs >= turnMsMax) return true;
    // The elapsed time includes promise continuations and garbage collection, which `spend` does not count.
    return this.#resumedMs !== undefined && this.#clock.monotonicMs() - this.#resumedMs >= turnMsMax;
  }

  /** Counts work that was done. */
  spend(ms: number): void {
    this.#spentMs += ms;
    if (this.isSpent) this.#schedule();
  }

  /** Runs a step immediately and counts its time. */
  measure<Result>(step: () => Result): Result {
    const startedMs = this.#clock.monotonicMs();
    try {
      return step();
    } finally {
      this.spend(this.#clock.monotonicMs() - startedMs);
    }
  }

  /** Runs `step` in a later turn that has time left, in the order of the calls. The step must count its own time. */
  later(step: () => void): void {
    this.#waiting.push(step);
    this.#schedule();
  }

  /** Like `later`, but ahead of the waiting steps. Used for work that has begun and holds memory until it is done. */
  first(step: () => void): void {
    this.#waiting.unshift(step);
    this.#schedule();
  }

  /**
   * Runs the steps of `work` until it is done, over as many turns as it needs. `done` or `failed` is called once,
   * possibly before this returns. The first step never waits.
   */
  complete<Result>(
    work: Iterator<void, Result>,
    done: (result: Result) => void,
    failed: (error: unknown) => void,
  ): void {
    for (;;) {
      let step: IteratorResult<void, Result>;
      try {
        step = this.measure(() => work.next());
      } catch (error) {
        failed(error);
        return;
      }
      if (step.done) {
        done(step.value);
        return;
      }
      if (this.isSpent) break;
    }
    this.first(() => this.complete(work, done, failed));
  }

  /** Like `Promise.all` over `items.map`, but starts only a slice of a long list in each turn. */
  async map<Item, Result>(items: readonly Item[], start: (item: Item) => Promise<Result>): Promise<Result[]> {
    const slices: Promise<Result[]>[] = [];
    for (let from = 0; from < items.length; from += sliceItems) {
      const slice = (): Promise<Result[]> => Promise.all(items.slice(from, from + sliceItems).map(start));
      slices.push(from === 0 ? slice() : this.next().then(slice));
    }
    return (await Promise.all(slices)).flat();
  }

  /** Resolves in a later turn and uses up that turn, because the work that follows a promise cannot be measured. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.later(() => {
        this.spend(turnMsMax);
        resolve();
      });
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.nextTurn(this.#begin);
  }

  readonly #begin = (): void => {
    this.#isScheduled = false;
    // A long step that was started by the network is followed by this callback before the network is read again. The
    // next turn is therefore left to other work, but never two turns in a row, so that the waiting steps progress.
    this.#isYielding = !this.#isYielding && this.#spentMs >= 2 * turnMsMax;
    this.#spentMs = this.#isYielding ? turnMsMax : 0;
    this.#resumedMs = this.#waiting.length > 0 ? this.#clock.monotonicMs() : undefined;
    if (this.#isYielding || this.#waiting.length > 0) this.#schedule();
    for (let left = this.#waiting.length; left > 0 && !this.isSpent; left--) this.#waiting.shift()?.();
  };
}
