import type { Clock, Timers } from '@naru/runtime';

/** A steady flow has an occasional idle wait, but seldom this many in a row. */
const idleWaitsMin = 5;
/**
 * A steady flow whose records are acknowledged before the next one arrives looks like one caller. Only a whole wait
 * shows the difference, so one follows after a number of releases that doubles within these limits.
 */
const releasesPerWait = { min: 16, max: 256 };

/**
 * Ends the wait for further records when none can come, because all callers are waiting for their acknowledgements.
 * Only a producer without an explicit `linger.ms` has it.
 *
 * Such callers have a fixed number of records pending, at which they spend most of each wait. In a steady flow, that
 * number keeps rising until an acknowledgement arrives. Batches are therefore released as soon as the number is reached
 * at which the last waits were idle.
 */
export class Linger {
  readonly #time: { readonly clock: Clock; readonly timers: Timers };
  readonly #lingerMs: number;
  readonly #release: () => void;
  /** The records that have neither succeeded nor failed. */
  #pending = 0;
  /** The number of pending records after which no further one is expected. */
  #expected = 1;
  #idle = { waits: idleWaitsMin, pending: 1 };
  /** The time since the last wait has ended, or since nothing was pending, and the part of it at its peak. */
  #period = { startMs: 0, peak: 0, peakSinceMs: 0, peakMs: 0 };
  #releases = { count: 0, max: releasesPerWait.min };
  /** `released` lasts until the next acknowledgement. */
  #state: 'gathering' | 'releasing' | 'released' = 'gathering';

  constructor(time: { readonly clock: Clock; readonly timers: Timers }, lingerMs: number, release: () => void) {
    this.#time = time;
    this.#lingerMs = lingerMs;
    this.#release = release;
  }

  recordAdded(): void {
    if (this.#state === 'released') this.#expectMore();
    if (this.#pending++ === 0) this.#beginPeriod(this.#time.clock.monotonicMs());
    else if (this.#pending >= this.#period.peak) {
      if (this.#pending > this.#period.peak) this.#period.peakMs = 0;
      this.#period.peak = this.#pending;
      this.#period.peakSinceMs = this.#time.clock.monotonicMs();
    }
    if (this.#pending < this.#expected || this.#state === 'releasing') return;
    this.#state = 'releasing';
    // The other records of this turn of the event loop share the request.
    this.#time.timers.nextTurn(this.#releaseIfComplete);
  }

  recordsSettled(count: number): void {
    if (this.#state === 'released') this.#state = 'gathering';
    this.#period.peakMs = this.#peakMs(this.#time.clock.monotonicMs());
    this.#pending -= count;
  }

  /** Called when a batch has waited for all of `linger.ms`. */
  waitEnded(nowMs: number): void {
    const periodMs = nowMs - this.#period.startMs;
    // The waits for different brokers overlap.
    if (periodMs < this.#lingerMs / 2) return;
    if (this.#peakMs(nowMs) < periodMs / 2) this.#expectMore();
    else {
      this.#idle = { waits: this.#idle.waits + 1, pending: Math.min(this.#idle.pending, this.#period.peak) };
      if (this.#idle.waits >= idleWaitsMin) this.#expected = this.#idle.pending;
    }
    this.#beginPeriod(nowMs);
  }

  readonly #releaseIfComplete = (): void => {
    this.#state = 'gathering';
    if (this.#pending < this.#expected) return;
    if (this.#releases.count++ < this.#releases.max) {
      this.#state = 'released';
      this.#release();
    } else {
      this.#expected = Number.POSITIVE_INFINITY;
      this.#releases = { count: 0, max: Math.min(2 * this.#releases.max, releasesPerWait.max) };
    }
  };

  #expectMore(): void {
    if (this.#state === 'released') this.#state = 'gathering';
    this.#expected = Number.POSITIVE_INFINITY;
    this.#idle = { waits: 0, pending: Number.POSITIVE_INFINITY };
    this.#releases = { count: 0, max: releasesPerWait.min };
  }

  #beginPeriod(nowMs: number): void {
    this.#period = { startMs: nowMs, peak: this.#pending, peakSinceMs: nowMs, peakMs: 0 };
  }

  #peakMs(nowMs: number): number {
    const { peak, peakSinceMs, peakMs } = this.#period;
    return this.#pending === peak ? peakMs + nowMs - peakSinceMs : peakMs;
  }
}
