import type { quorum } from '@naru/rpc';
import { Distance, isMuchSlower } from '@naru/runtime';

export const periodMs = 250;
const periodsKept = 16;

/** A timer that is later than this shows that the process did not run. */
const lateMsMin = 20;
/** The pause may have begun up to this long before the timer was due. */
const unseenPauseMsMax = 50;
/** A single round trip that is this much longer than usual suggests a retransmission. Smaller outliers are noise. */
const retransmissionMsMin = 75;
/** An older timestamp is not returned, because the clocks of two hosts drift apart. */
const echoAgeMsMax = 2_000;

/** The largest value of each of the last periods. */
export class RecentPeaks {
  readonly #peaks: number[] = new Array(periodsKept).fill(0);
  #peak = 0;

  get peak(): number {
    return this.#peak;
  }

  note(value: number): void {
    this.#peaks[0] = Math.max(this.#peaks[0] as number, value);
    this.#peak = Math.max(this.#peak, value);
  }

  endPeriod(): void {
    this.#peaks.pop();
    this.#peaks.unshift(0);
    this.#peak = Math.max(...this.#peaks);
  }
}

/** Measures the pauses of this process by the lateness of its ticks. */
export class PauseMeter {
  readonly recent = new RecentPeaks();
  /** The longest pause of the last period if the process was paused for most of that period, otherwise 0. */
  starvedMs = 0;
  #longestMs = 0;
  #totalMs = 0;

  tick(lateMs: number, sinceLastMs: number): void {
    if (lateMs < lateMsMin) return;
    const pauseMs = Math.min(sinceLastMs, lateMs + unseenPauseMsMax);
    this.recent.note(pauseMs);
    this.#longestMs = Math.max(this.#longestMs, pauseMs);
    this.#totalMs += pauseMs;
  }

  endPeriod(lengthMs: number): void {
    this.starvedMs = this.#totalMs > lengthMs / 2 ? this.#longestMs : 0;
    this.#longestMs = 0;
    this.#totalMs = 0;
    this.recent.endPeriod();
  }
}

/**
 * Measures the round trips to one peer with the messages that flow anyway. Each side returns the other's timestamp,
 * advanced by the time for which it has held it, so the clocks need not agree.
 */
export class LinkMeter {
  readonly recent = new RecentPeaks();
  /** The recent values of `delayedMs`. */
  readonly delays = new RecentPeaks();
  /** The round trip of the last period if it was much longer than usual, otherwise 0. */
  delayedMs = 0;
  /** Even the shortest round trip of the last period was as late as a retransmission. */
  isSteadilyDelayed = false;
  readonly #distance = new Distance();
  #shortestMs = Number.POSITIVE_INFINITY;
  #longestMs = 0;
  #previousOutlierMs = 0;
  /** The peer's clock minus this node's clock, by the most delayed message since the last echo. */
  #offsetMs: number | undefined;
  #receivedMs = 0;

  echo(nowMs: number): number | undefined {
    const offsetMs = this.#offsetMs;
    this.#offsetMs = undefined;
    return offsetMs === undefined || nowMs - this.#receivedMs > echoAgeMsMax ? undefined : nowMs + offsetMs;
  }

  receive({ sentMs, echoMs }: Pick<quorum.Pace, 'sentMs' | 'echoMs'>, nowMs: number): void {
    if (this.#offsetMs === undefined || sentMs - nowMs < this.#offsetMs || nowMs - this.#receivedMs > echoAgeMsMax) {
      this.#offsetMs = sentMs - nowMs;
      this.#receivedMs = nowMs;
    }
    // A timestamp from before a restart of this node can lie in the future.
    if (echoMs === undefined || !(echoMs < nowMs)) return;
    this.recent.note(nowMs - echoMs);
    this.#shortestMs = Math.min(this.#shortestMs, nowMs - echoMs);
    this.#longestMs = Math.max(this.#longestMs, nowMs - echoMs);
  }

  endPeriod(nowMs: number): void {
    const isMeasured = this.#longestMs > 0;
    if (isMeasured) this.#distance.note(this.#shortestMs, nowMs);
    const outlierMs = this.#longestMs > this.#distance.ms + retransmissionMsMin ? this.#longestMs : 0;
    // An outlier counts for two periods, because a period has too few messages to meet a lossy link each time.
    const ms = Math.max(isMeasured ? this.#shortestMs : 0, outlierMs, this.#previousOutlierMs);
    this.delayedMs = isMuchSlower(ms, this.#distance.ms) ? ms : 0;
    this.isSteadilyDelayed = isMeasured && this.#shortestMs > this.#distance.ms + retransmissionMsMin;
    this.#previousOutlierMs = outlierMs;
    this.#shortestMs = Number.POSITIVE_INFINITY;
    this.#longestMs = 0;
    this.recent.endPeriod();
    this.delays.endPeriod();
    this.delays.note(this.delayedMs);
  }
}
