import { isMuchSlower, Slowness } from '@naru/runtime';
import { tickMs } from '../../log/directories/disk-monitor.ts';
import type { SlowReport } from '../../metadata/slow-reports.ts';

/** The number of ticks that make up the recent time of an operation. */
export const recentTicks = 4;
const averagedTicks = 16;
/** Only the beginning of a stall counts as slowness, so that the tolerated silence alone limits a single stall. */
const countedStallMs = 3 * tickMs;
/** Without operations for this long, earlier ones no longer say anything about the present. */
const outdatedMs = 5_000;

export type Finding = Pick<SlowReport, 'stage' | 'ms' | 'peersMs'>;

/**
 * How long one kind of operation takes, such as the syncs of a disk or the responses of a broker, and whether that is
 * much longer than elsewhere. Stalls are counted in ticks, so that a pause of this process is not attributed to others.
 */
export class Pace {
  readonly #slowness = new Slowness();
  #pendingCount = 0;
  #wasPending = false;
  #totalMs = 0;
  #totalSquares = 0;
  #hasEnded = false;
  /** The time of the operations that ended last. */
  #endedMs = 0;
  #stalledMs = 0;
  #idleMs = outdatedMs;
  #recent: readonly number[] = [];
  #averageMs = 0;
  #isSilent = false;
  #figures = { ms: 0, peersMs: 0 };

  started(): void {
    this.#pendingCount++;
  }

  ended(durationMs: number): void {
    this.#pendingCount--;
    this.#hasEnded = true;
    this.#totalMs += durationMs;
    this.#totalSquares += durationMs ** 2;
  }

  /** Ends a period of measurement. `waitingMs` is the age of an operation in progress, if it is known. */
  tick(waitingMs = 0): void {
    // Each operation is weighted by its duration, as it is for a request that arrives at a random time.
    if (this.#hasEnded) this.#endedMs = Math.max(this.#totalSquares / this.#totalMs || 0, waitingMs);
    this.#stalledMs = this.#wasPending && !this.#hasEnded ? this.#stalledMs + tickMs : 0;
    this.#isSilent &&= this.#stalledMs > 0;
    if (this.#hasEnded || this.#stalledMs > 0) {
      this.#recent = [...(this.#idleMs < outdatedMs ? this.#recent.slice(1 - recentTicks) : []), this.#currentMs];
      this.#idleMs = 0;
      // A fault that was found is not what is usual for this operation.
      this.#averageMs = this.finding ? 0 : this.#averageMs + (this.#currentMs - this.#averageMs) / averagedTicks;
    } else this.#idleMs += tickMs;
    this.#wasPending = this.#pendingCount > 0;
    this.#hasEnded = false;
    this.#totalMs = 0;
    this.#totalSquares = 0;
  }

  /** Called for an operation that starts with a period, so that the whole period counts if it stalls. */
  startedWithTick(): void {
    this.#wasPending = this.#pendingCount > 0;
  }

  /** The time with which others compare themselves. It rises at once and falls gradually. */
  get recentMs(): number | undefined {
    if (this.#idleMs >= outdatedMs) return undefined;
    return Math.max(this.#currentMs, this.#recent.reduce((sum, ms) => sum + ms, 0) / this.#recent.length);
  }

  get averageMs(): number {
    return this.#averageMs;
  }

  /** How long operations have been waiting without any of them ending. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  get isSuspected(): boolean {
    return this.#slowness.isSuspected;
  }

  get finding(): Finding | undefined {
    const { stage } = this.#slowness;
    return stage && { stage: this.#isSilent ? 'silent' : stage, ...this.#figures };
  }

  /** Judges the last period. Without a comparable peer, the period counts as normal. */
  compare(peersMs: number | undefined, nowMs: number): void {
    const isBetweenOperations = this.#idleMs > 0 && this.#idleMs < outdatedMs;
    if (isBetweenOperations || this.#stalledMs > countedStallMs) return;
    const isSetAside = this.#slowness.stage !== undefined;
    const isSlow = this.#idleMs === 0 && peersMs !== undefined && isMuchSlower(this.#currentMs, peersMs, isSetAside);
    if (isSlow) this.#figures = { ms: Math.max(...this.#recent), peersMs };
    this.#slowness.observe(isSlow, nowMs);
  }

  declareSilent(peersMs: number, nowMs: number): void {
    if (!this.#isSilent) this.#figures = { ms: this.#stalledMs, peersMs };
    this.#isSilent = true;
    this.#slowness.declareSlow(nowMs);
  }

  /** Discards the evidence against an earlier incarnation, but not the number of its faults. */
  reset(nowMs: number): void {
    this.#pendingCount = 0;
    this.#wasPending = false;
    this.#idleMs = outdatedMs;
    this.#averageMs = 0;
    this.#slowness.reset(nowMs);
  }

  get #currentMs(): number {
    return Math.max(this.#endedMs, this.#stalledMs);
  }
}
