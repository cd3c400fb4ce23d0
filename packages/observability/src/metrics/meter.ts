/** The time constant of the rates. Like the Unix load average, they describe the last minute. */
const minuteMs = 60_000;

/** Counts events and tracks their one-minute rate. */
export class Meter {
  value = 0;
  /** The one-minute rate in events per second, as of the last `tick`. */
  perSecond = 0;
  readonly #total: Meter | undefined;
  #counted = 0;
  #tickedMs: number | undefined;

  /** Every event that this meter counts is also counted in `total`. */
  constructor(total?: Meter) {
    this.#total = total;
  }

  add(amount = 1): void {
    this.value += amount;
    if (this.#total !== undefined) this.#total.value += amount;
  }

  /**
   * Updates the rate with the events of the last `intervalMs`. Repeated calls with the same `nowMs` have no further
   * effect.
   */
  tick(nowMs: number, intervalMs: number): void {
    if (this.#tickedMs === nowMs || intervalMs <= 0) return;
    const current = ((this.value - this.#counted) / intervalMs) * 1_000;
    const weight = this.#tickedMs === undefined ? 1 : 1 - Math.exp(-intervalMs / minuteMs);
    this.perSecond += weight * (current - this.perSecond);
    this.#counted = this.value;
    this.#tickedMs = nowMs;
  }
}
