import { Fifo } from '@naru/runtime';
import type { RateLimitOptions } from './worker-options.ts';

/** Allows a number of starts in any period. A token bucket would allow twice as many after an idle period. */
export class RateLimit {
  readonly #options: RateLimitOptions;
  /** The times at which the recent starts leave the period, in ascending order. */
  readonly #expiries = new Fifo<number>();

  constructor({ jobs, perMs }: RateLimitOptions) {
    this.#options = { jobs, perMs };
  }

  /** The earliest time of the next start. */
  get nextStartMs(): number {
    return this.#expiries.length < this.#options.jobs ? -Infinity : (this.#expiries.first as number);
  }

  /** Returns how many of the wanted jobs can start by this time. */
  allowedBy(timeMs: number, wanted: number): number {
    const unused = this.#options.jobs - this.#expiries.length;
    let expired = 0;
    while (unused + expired < wanted && (this.#expiries.at(expired) ?? Infinity) <= timeMs) expired++;
    return Math.min(wanted, unused + expired);
  }

  onStart(nowMs: number): void {
    while ((this.#expiries.first ?? Infinity) <= nowMs) this.#expiries.shift();
    this.#expiries.push(nowMs + this.#options.perMs);
  }
}
