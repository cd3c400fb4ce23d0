import { FadingSum } from '../../security/quotas/fading-sum.ts';

const windowMs = 10_000;

/** The rate of new connections on a listener and their throttle time, over about the last ten seconds. */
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

  /** The mean delay of throttled connections, or 0 if none was throttled recently. */
  get throttleMs(): number {
    const nowMs = this.#nowMs();
    const waits = this.#waits.at(windowMs, nowMs);
    return waits < 0.01 ? 0 : this.#waitedMs.at(windowMs, nowMs) / waits;
  }
}
