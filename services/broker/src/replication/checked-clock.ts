import type { Clock } from '@naru/runtime';
import type { ClockError } from '../metadata/partition-state.ts';
import { skewMsMax, type TimeBounds, timeBounds } from './core/cleanup-terms.ts';

/** Comparisons vary with the latency of the witnesses. A clock that followed each of them would end delays early. */
const noiseMsMax = 1_000;

/**
 * The clock of a broker: that of its host, corrected if the clocks of the other hosts contradict it. It keeps the
 * result of the last comparison, and the monotonic clock advances that result.
 *
 * An *offset* is a wall time minus the monotonic time. It changes only when a wall clock is set.
 */
export class CheckedClock implements Clock {
  /** The unchecked clock. It must not stamp or expire data. */
  readonly host: Clock;
  /** Called when the clock is read while it needs a comparison. */
  onDoubt = (): void => {};
  /** Set if the clock of the host may have been behind in a comparison, and so has misdated its files. */
  error: ClockError | undefined;
  #offsets: TimeBounds | undefined;
  #comparedOffsetMs = 0;
  /** The result of the last comparison that left no doubt. */
  #certainOffsetMs: number | undefined;

  constructor(host: Clock) {
    this.host = host;
  }

  monotonicMs(): number {
    return this.host.monotonicMs();
  }

  /** The time for timestamps. In doubt it is too late, because an early timestamp expires on all replicas. */
  wallMs(): number {
    const ownMs = this.host.wallMs();
    if (this.#offsets === undefined) {
      this.onDoubt();
      return ownMs;
    }
    const latestMs = Math.floor(this.#offsets.latestMs + this.host.monotonicMs());
    if (Math.abs(ownMs - latestMs) < skewMsMax) return ownMs;
    this.onDoubt();
    // A jump forward may be right: the monotonic clock stands still while a machine is suspended.
    return this.hasJumped ? Math.max(ownMs, latestMs) : latestMs;
  }

  /** Whether the clock of the host has been set since the last comparison. */
  get hasJumped(): boolean {
    return this.#offsets !== undefined && Math.abs(this.hostOffsetMs - this.#comparedOffsetMs) >= skewMsMax;
  }

  /** The time for expiry, which has certainly been reached. Undefined until a witness has responded. */
  confirmedMs(): number | undefined {
    return this.#offsets && Math.floor(this.#offsets.earliestMs + this.host.monotonicMs());
  }

  /** The present time according to the last comparison that left no doubt. */
  lastAgreedMs(): number | undefined {
    return this.#certainOffsetMs === undefined
      ? undefined
      : Math.floor(this.#certainOffsetMs + this.host.monotonicMs());
  }

  /** The clock for delays, which a late time would prolong. It follows neither a jump nor a single witness. */
  readonly steady: Clock = {
    monotonicMs: () => this.host.monotonicMs(),
    wallMs: () => {
      const ownMs = this.host.wallMs();
      const offsetMs = this.#certainOffsetMs ?? this.#offsets?.earliestMs;
      const checkedMs = offsetMs === undefined ? ownMs : Math.floor(offsetMs + this.host.monotonicMs());
      return Math.abs(ownMs - checkedMs) < skewMsMax ? ownMs : checkedMs;
    },
  };

  /** The steady time, or the later median if that may be right. Undefined if the clocks have never agreed. */
  steadyAtLatestMs(): number | undefined {
    const steadyMs = this.steady.wallMs();
    if (this.#offsets === undefined) return steadyMs;
    if (this.#certainOffsetMs === undefined) return undefined;
    const latestMs = Math.floor(this.#offsets.latestMs + this.host.monotonicMs());
    return latestMs - steadyMs < skewMsMax ? Math.max(steadyMs, latestMs) : steadyMs;
  }

  get hostOffsetMs(): number {
    return this.host.wallMs() - this.host.monotonicMs();
  }

  /** Compares the clock of this host with one offset from each witness. Without any, the last result stays. */
  compare(offsetsMs: readonly number[]): void {
    const ownMs = this.hostOffsetMs;
    const offsets = timeBounds(ownMs, offsetsMs);
    if (offsets === undefined) return;
    this.#comparedOffsetMs = ownMs;
    this.#offsets = offsets;
    const behindMs = Math.ceil(offsets.latestMs - ownMs);
    const seenMs = Math.ceil(offsets.latestMs + this.host.monotonicMs());
    if (behindMs >= skewMsMax) this.error = { behindMs: Math.max(behindMs, this.error?.behindMs ?? 0), seenMs };
    const isNoise = Math.abs(offsets.earliestMs - (this.#certainOffsetMs ?? Number.POSITIVE_INFINITY)) < noiseMsMax;
    if (!isNoise && offsets.latestMs - offsets.earliestMs < skewMsMax) this.#certainOffsetMs = offsets.earliestMs;
  }

  /** How far a clock with this offset may be from the true time. It is 0 until a witness has responded. */
  distanceMs(offsetMs: number): number {
    const { earliestMs = offsetMs, latestMs = offsetMs } = this.#offsets ?? {};
    return Math.max(offsetMs - earliestMs, latestMs - offsetMs);
  }

  /** The text of the condition `clock-wrong`. */
  trouble(): string | undefined {
    const errorMs = this.distanceMs(this.hostOffsetMs);
    if (errorMs < skewMsMax) return undefined;
    this.onDoubt();
    const direction = this.hostOffsetMs - (this.#offsets?.earliestMs ?? 0) >= skewMsMax ? 'ahead of' : 'behind';
    return `the clock of this host is ${Math.round(errorMs / 60_000)} min ${direction} that of other nodes`;
  }
}
