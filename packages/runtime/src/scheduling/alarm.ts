import type { Clock, Timer, Timers } from '../clock.ts';

/** Minimum delay, so that a handler that finds nothing to do does not run again in the same instant. */
const delayMsMin = 1;

/**
 * One timer for many deadlines. It fires at the earliest deadline, and the handler then arms it for the next deadline.
 */
export class Alarm {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #ring: (nowMs: number) => void;
  #timer: Timer | undefined;
  #atMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor(clock: Clock, timers: Timers, ring: (nowMs: number) => void) {
    this.#clock = clock;
    this.#timers = timers;
    this.#ring = ring;
  }

  /** Fires at this time of the monotonic clock, unless an earlier time was already requested. */
  by(atMs: number): void {
    if (atMs >= this.#atMs || this.#isClosed) return;
    this.#timer?.cancel();
    this.#atMs = atMs;
    this.#timer = this.#timers.after(Math.max(delayMsMin, atMs - this.#clock.monotonicMs()), () => {
      this.#atMs = Number.POSITIVE_INFINITY;
      this.#ring(this.#clock.monotonicMs());
    });
  }

  /** Disarms the alarm. */
  cancel(): void {
    this.#timer?.cancel();
    this.#atMs = Number.POSITIVE_INFINITY;
  }

  /** Disarms the alarm permanently. */
  close(): void {
    this.#isClosed = true;
    this.cancel();
  }
}
