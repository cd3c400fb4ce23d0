import { type Duration, milliseconds } from '../duration.ts';
import type { Schedule } from '../topology/processor.ts';

interface Punctuation {
  readonly interval: number;
  readonly call: (time: number) => void;
  next: number;
}

/** The periodic functions that are scheduled on one of the clocks of a task. */
export class Punctuations {
  readonly #scheduled = new Set<Punctuation>();

  /** `first` returns the time of the first call. */
  add(given: Duration, first: (interval: number) => number, call: (time: number) => void): Schedule {
    const interval = milliseconds(given);
    if (interval === 0) throw new RangeError('a function cannot be scheduled every 0 ms: specify a positive interval');
    const punctuation = { interval, call, next: first(interval) };
    this.#scheduled.add(punctuation);
    return { cancel: () => void this.#scheduled.delete(punctuation) };
  }

  /** Whether `runNext` would call a function. */
  isDue(now: number): boolean {
    return this.#scheduled.size > 0 && this.#firstDue(now) !== undefined;
  }

  /** Calls the earliest function that is due. Missed calls are skipped. */
  runNext(now: number): void {
    const punctuation = this.#firstDue(now);
    if (punctuation === undefined) return;
    const missed = Math.floor((now - punctuation.next) / punctuation.interval);
    punctuation.next += (missed + 1) * punctuation.interval;
    punctuation.call(now);
  }

  /** Ensures that no function waits longer than its interval after the clock was set back. */
  follow(now: number): void {
    for (const one of this.#scheduled) one.next = Math.min(one.next, now + one.interval);
  }

  #firstDue(now: number): Punctuation | undefined {
    let first: Punctuation | undefined;
    for (const one of this.#scheduled)
      if (one.next <= now && (first === undefined || one.next < first.next)) first = one;
    return first;
  }
}
