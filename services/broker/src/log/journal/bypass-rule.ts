import type { Clock } from '@naru/runtime';

const bytesPerBusyLog = 8_192;
const thresholdBytesMin = 16_384;
const thresholdBytesMax = 98_304;
/** A log counts as busy for one or two of these periods after a commit. */
const periodMs = 1_000;

/**
 * Decides which appends bypass the journal. The journal saves one sync for each busy log, and writes every byte twice.
 * The more logs are busy, the more bytes a log must therefore collect before a sync of its own is cheaper.
 */
export class BypassRule {
  readonly #clock: Clock;
  readonly #busy = new Set<object>();
  #previousCount = 0;
  #periodEndMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A log that receives this many bytes for one commit syncs its own segment. */
  get thresholdBytes(): number {
    const busyCount = Math.max(this.#previousCount, this.#busy.size);
    return Math.min(thresholdBytesMax, Math.max(thresholdBytesMin, bytesPerBusyLog * busyCount));
  }

  noteCommit(log: object): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + periodMs;
      this.#previousCount = this.#busy.size;
      this.#busy.clear();
    }
    this.#busy.add(log);
  }
}
