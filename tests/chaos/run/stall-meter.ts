const tickMs = 20;
/** Shorter delays of a timer are normal. */
const unnoticedMs = 30;

/**
 * Measures how long this process was runnable but not scheduled because the machine was busy. Time limits are extended
 * by this amount, so that a slow machine is not mistaken for a slow cluster.
 */
export class StallMeter {
  readonly #timer: NodeJS.Timeout;
  #lastMs = performance.now();
  #stalledMs = 0;

  constructor() {
    this.#timer = setInterval(() => this.#tick(), tickMs);
  }

  /** Returns the total in milliseconds. */
  stop(): number {
    clearInterval(this.#timer);
    this.#tick();
    return this.#stalledMs;
  }

  #tick(): void {
    const nowMs = performance.now();
    const lateMs = nowMs - this.#lastMs - tickMs;
    this.#lastMs = nowMs;
    if (lateMs > unnoticedMs) this.#stalledMs += lateMs;
  }
}
