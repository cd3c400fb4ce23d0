import type { Clock, Timers } from '../clock.ts';

/** Work that may be interrupted at each `yield`. Any state that it reads can have changed afterwards. */
export type Steps<Result = void> = Generator<void, Result, void>;

interface Time {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'nextTurn' | 'stepMsMin'>;
}

const requestTurnMs = 10;
/** A replicated write takes several turns on each broker, and long work delays every one of them by this time. */
const longWorkTurnMs = 1;
/** In a busy process, work gets this share of a turn if that is more. Otherwise a scrape would time out under load. */
const busyShare = 0.2;
/** The number of list entries that take a few milliseconds to process. */
export const sliceItems = 1_000;
/** The same for entries whose work continues after a promise, where it cannot be measured. */
const startsPerTurn = 200;

const longWork = new WeakMap<Time['timers'], TurnScheduler>();

/** The scheduler that all long work of a process shares: walks over state, assignments, matches and handshakes. */
export function longWorkOf(time: Time): TurnScheduler {
  const scheduler = longWork.get(time.timers) ?? new TurnScheduler(time, longWorkTurnMs);
  longWork.set(time.timers, scheduler);
  return scheduler;
}

/**
 * Gives one class of work, such as client requests, a share of each turn of the event loop. When that time is used,
 * further steps wait for the next turn, so that timers, heartbeats and replication run in between. The step that
 * exceeds the time runs to completion.
 */
export class TurnScheduler {
  readonly #clock: Time['clock'];
  readonly #timers: Time['timers'];
  readonly #turnMsMin: number;
  #turnMs: number;
  readonly #waiting: (() => void)[] = [];
  #spentMs = 0;
  #isScheduled = false;
  /** When the waiting steps of the current turn began. Undefined if no step has waited. */
  #resumedMs: number | undefined;
  #isYielding = false;

  constructor({ clock, timers }: Time, turnMs = requestTurnMs) {
    this.#turnMsMin = turnMs;
    this.#turnMs = turnMs;
    this.#clock = clock;
    this.#timers = timers;
  }

  /** True if further steps must be deferred with `later`. */
  get isSpent(): boolean {
    if (this.#spentMs >= this.#turnMs) return true;
    // The elapsed time includes promise continuations and garbage collection, which `spend` does not count.
    return this.#resumedMs !== undefined && this.#clock.monotonicMs() - this.#resumedMs >= this.#turnMs;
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

  /**
   * Runs `work` to its end. It begins within this call if the turn has time left, and alternates with other work, so
   * that a short walk does not wait for a long one.
   */
  run<Result>(work: Iterator<void, Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const proceed = (): void => {
        try {
          const step = this.#useTurn(work);
          if (step.done) resolve(step.value);
          else this.later(proceed);
        } catch (error) {
          reject(error);
        }
      };
      if (this.isSpent) this.later(proceed);
      else proceed();
    });
  }

  /** Like `run`, for work that cannot be divided. */
  step<Result>(work: () => Result): Promise<Result> {
    return this.run({ next: () => ({ done: true, value: work() }) });
  }

  /** Visits each item in a step of its own. A `Map` or a `Set` may change meanwhile, as during any iteration. */
  each<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
    return this.run(visits(items, visit));
  }

  /**
   * Like `items.map`. A short and cheap list is converted within this call, so that an ordinary request never waits.
   * The rest of any other list follows in later turns.
   */
  collect<Item, Result>(
    items: readonly Item[],
    convert: (item: Item, i: number) => Result,
  ): Result[] | Promise<Result[]> {
    const results: Result[] = [];
    const add = (item: Item): void => void results.push(convert(item, results.length));
    const untilMs = this.#clock.monotonicMs() + this.#turnMsMin;
    for (const item of items) {
      if (results.length === sliceItems || (results.length > 0 && this.#clock.monotonicMs() > untilMs)) {
        this.spend(this.#turnMs);
        return this.each(items.slice(results.length), add).then(() => results);
      }
      add(item);
    }
    return results;
  }

  /** Like `Promise.all` over `items.map`, but starts only a slice of a long list in each turn. */
  async map<Item, Result>(
    items: readonly Item[],
    start: (item: Item) => Promise<Result>,
    perTurn: number = startsPerTurn,
  ): Promise<Result[]> {
    const slices: Promise<Result[]>[] = [];
    for (let next = 0; next < items.length; ) {
      if (next > 0) await this.next();
      const untilMs = this.#clock.monotonicMs() + this.#turnMsMin;
      const started: Promise<Result>[] = [];
      do started.push(start(items[next++] as Item));
      while (next < items.length && started.length < perTurn && this.#clock.monotonicMs() <= untilMs);
      const slice = Promise.all(started);
      // The caller receives a failure only after the last slice has started.
      slice.catch(() => {});
      slices.push(slice);
    }
    return (await Promise.all(slices)).flat();
  }

  /** Resolves in a later turn and uses up that turn, because the work that follows a promise cannot be measured. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.later(() => {
        this.spend(this.#turnMs);
        resolve();
      });
    });
  }

  #useTurn<Result>(work: Iterator<void, Result>): IteratorResult<void, Result> {
    const stepMsMin = this.#timers.stepMsMin ?? 0;
    for (let fromMs = this.#clock.monotonicMs(); ; ) {
      const step = work.next();
      const nowMs = this.#clock.monotonicMs();
      this.#spentMs += Math.max(nowMs - fromMs, step.done ? 0 : stepMsMin);
      fromMs = nowMs;
      const isSpent = this.#spentMs >= this.#turnMs;
      if (isSpent) this.#schedule();
      if (isSpent || step.done) return step;
    }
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
    this.#isYielding = !this.#isYielding && this.#spentMs >= 2 * this.#turnMs;
    const lastTurnMs = this.#resumedMs === undefined ? 0 : this.#clock.monotonicMs() - this.#resumedMs;
    this.#turnMs = Math.max(this.#turnMsMin, Math.min(requestTurnMs, busyShare * lastTurnMs));
    this.#spentMs = this.#isYielding ? this.#turnMs : 0;
    this.#resumedMs = this.#waiting.length > 0 ? this.#clock.monotonicMs() : undefined;
    if (this.#isYielding || this.#waiting.length > 0) this.#schedule();
    for (let left = this.#waiting.length; left > 0 && !this.isSpent; left--) this.#waiting.shift()?.();
  };
}

/** Runs all steps without yielding, for a caller that serves no clients. */
export function runAtOnce<Result>(work: Iterator<void, Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done) return step.value;
  }
}

function* visits<Item>(items: Iterable<Item>, visit: (item: Item) => void): Steps {
  for (const item of items) {
    visit(item);
    yield;
  }
}
