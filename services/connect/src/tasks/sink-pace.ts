const firstSize = 10;
/** A call may always take this long. */
const quickMs = 1_000;
/** A call may take this multiple of its fixed cost, which thus stays below 5 %. */
const stretch = 20;
/** One of this many slow calls has a single record, because the fixed cost can change. */
const probeInterval = 20;

/**
 * Limits the calls of a slow sink. The worker can neither commit nor stop during a call, and knows nothing of its
 * progress. A sink whose calls take the same time for any number of records still receives whole batches.
 */
export class SinkPace {
  /** The number of records for the next `put`. */
  size = firstSize;
  /** The number of records after which the sink is flushed. */
  unflushedMax = Number.POSITIVE_INFINITY;
  /** The consumer's `max.poll.interval.ms`. */
  readonly intervalMs: number;
  /** The duration of the last call with a single record, or of a quicker one since. */
  #shortestMs = Number.POSITIVE_INFINITY;
  /** The last call with several records. */
  #larger = { count: 2, tookMs: 0 };
  #slowCalls = 0;

  constructor(intervalMs: number) {
    this.intervalMs = intervalMs;
  }

  notePut(count: number, tookMs: number): void {
    const shortestMs = this.size === 1 ? tookMs : Math.min(tookMs, this.#shortestMs);
    if (count > 1) this.#larger = { count, tookMs };
    const fixedMs = shortestMs - Math.max(0, this.#larger.tookMs - shortestMs) / (this.#larger.count - 1);
    const aimMs = Math.min(Math.max(quickMs, stretch * fixedMs), (shortestMs + this.intervalMs) / 2);
    const isSlow = count > 1 && count === this.size && stretch * tookMs > quickMs;
    this.#shortestMs = shortestMs;
    if (isSlow && this.#slowCalls++ % probeInterval === 0) this.size = 1;
    // There is no time to try two records, so it stays unknown whether fewer records would help.
    else if (shortestMs > this.intervalMs / 2) this.size = Number.POSITIVE_INFINITY;
    else this.size = Math.max(this.size === 1 ? 2 : 1, Math.round((count * aimMs) / tookMs));
  }

  /** Only a flush that has cost the membership sets a limit, because early flushes would create small files. */
  noteFlush(count: number, tookMs: number): void {
    const fitting = Math.ceil((count * this.intervalMs) / 4 / tookMs);
    if (count > 0 && (tookMs > this.intervalMs || Number.isFinite(this.unflushedMax))) this.unflushedMax = fitting;
  }
}
