import { FadingSum } from '../../security/quotas/fading-sum.ts';

const windowMs = 10_000;

/** How many new connections a listener gets, and how long they wait; of about the last ten seconds. */
export class ConnectionArrivals {
  readonly #nowMs: () => number;
  readonly #count = new FadingSum();
  readonly #waitedMs = new FadingSum();
  readonly #waits = new FadingSum();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  add(waitMs: number): void {
    const nowMs = this.#nowMs();
    this.#count.add(1, windowMs, nowMs);
    if (waitMs === 0) return;
    this.#waitedMs.add(waitMs, windowMs, nowMs);
    this.#waits.add(1, windowMs, nowMs);
  }

  get perSecond(): number {
    return this.#count.at(windowMs, this.#nowMs()) / (windowMs / 1_000);
  }

  /** Mean wait of those that had to wait; 0 when there were none recently. */
  get throttleMs(): number {
    const nowMs = this.#nowMs();
    const waits = this.#waits.at(windowMs, nowMs);
    return waits < 0.01 ? 0 : this.#waitedMs.at(windowMs, nowMs) / waits;
  }
}
