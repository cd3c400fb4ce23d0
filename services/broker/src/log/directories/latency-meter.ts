/** The number of periods that make up the recent time of an operation. */
export const recentPeriods = 4;
/** Without operations for this long, earlier ones no longer say anything about the present. */
const outdatedMs = 5_000;

/**
 * How long one kind of operation takes, such as the syncs of a disk or the responses of a broker. Stalls are counted in
 * periods, so that a pause of this process is not attributed to the operation.
 */
export class LatencyMeter {
  /** How long operations have been waiting without any of them ending. */
  stalledMs = 0;
  /** How long there has been no operation. */
  idleMs = outdatedMs;
  /** The time of the last period that had an operation, as a request meets it that arrives at a random moment. */
  currentMs = 0;
  /** The last values of `currentMs`. Empty if they are outdated. */
  recent: readonly number[] = [];
  #pendingCount = 0;
  #wasPending = false;
  #ended = { count: 0, totalMs: 0, totalSquares: 0 };

  started(): void {
    this.#pendingCount++;
  }

  /** Called for an operation that starts with a period, so that the whole period counts if it stalls. */
  startedWithPeriod(): void {
    this.#wasPending = this.#pendingCount > 0;
  }

  ended(durationMs: number): void {
    if (this.#pendingCount > 0) this.#pendingCount--;
    this.#ended.count++;
    this.#ended.totalMs += durationMs;
    this.#ended.totalSquares += durationMs ** 2;
  }

  /** `waitingMs` is the age of an operation in progress, if it is known. */
  endPeriod(periodMs: number, waitingMs = 0): void {
    const { count, totalMs, totalSquares } = this.#ended;
    const weightedMs = totalSquares / totalMs || 0;
    this.stalledMs = this.#wasPending && count === 0 ? this.stalledMs + periodMs : 0;
    this.currentMs = count > 0 ? Math.max(weightedMs, waitingMs) : Math.max(this.currentMs, this.stalledMs);
    this.idleMs = count > 0 || this.stalledMs > 0 ? 0 : this.idleMs + periodMs;
    if (this.idleMs === 0) this.recent = [...this.recent.slice(1 - recentPeriods), this.currentMs];
    else if (this.idleMs >= outdatedMs) this.recent = [];
    this.#wasPending = this.#pendingCount > 0;
    this.#ended = { count: 0, totalMs: 0, totalSquares: 0 };
  }

  /** The time with which others compare themselves. It rises at once and falls gradually. */
  get recentMs(): number | undefined {
    if (this.recent.length === 0) return undefined;
    return Math.max(this.currentMs, this.recent.reduce((sum, ms) => sum + ms, 0) / this.recent.length);
  }
}
