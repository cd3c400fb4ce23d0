/** A stall for less than this part of the lock duration leaves ample time for renewals. */
const harmlessPart = 1 / 3;

/**
 * Lowers the concurrency of a worker that has lost locks to a stall. Handlers that block the event loop one after
 * another can together outlast a lock, and the same jobs would do so in every delivery.
 *
 * The limit doubles after each round whose stalls would still be harmless at twice their length. A round lasts until as
 * many jobs as the limit are confirmed, or for one lock duration.
 */
export class StallLimit {
  concurrency: number;
  readonly #configured: number;
  #round = { sinceMs: -Infinity, confirmedJobs: 0, longestStallMs: 0 };

  constructor(concurrency: number) {
    this.concurrency = concurrency;
    this.#configured = concurrency;
  }

  get isReduced(): boolean {
    return this.concurrency < this.#configured;
  }

  onConfirmed(): void {
    this.#round.confirmedJobs++;
  }

  tick(nowMs: number, stalledMs: number, lostLocks: number, lockMs: number): void {
    const round = this.#round;
    const harmlessMs = harmlessPart * lockMs;
    round.longestStallMs = Math.max(round.longestStallMs, stalledMs);
    if (lostLocks > 0 && round.longestStallMs > harmlessMs) {
      const fitting = (Math.min(lostLocks, this.concurrency) * harmlessMs) / round.longestStallMs;
      this.concurrency = Math.max(1, Math.floor(fitting));
    } else {
      // The round of a long stall continues, because the leaders may yet report lost locks.
      if (stalledMs > harmlessMs) round.sinceMs = nowMs;
      const isComplete = this.isReduced && round.confirmedJobs >= this.concurrency;
      if (!isComplete && nowMs < round.sinceMs + lockMs) return;
      if (2 * round.longestStallMs <= harmlessMs) this.concurrency = Math.min(this.#configured, 2 * this.concurrency);
    }
    this.#round = { sinceMs: nowMs, confirmedJobs: 0, longestStallMs: 0 };
  }
}
