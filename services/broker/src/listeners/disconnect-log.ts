import { clipped, type Logger } from '@naru/observability';
import { type Address, formatAddress, type Timer, type Timers } from '@naru/runtime';

/** Interval at which repeated disconnections are logged. */
const summaryMs = 60_000;
/** Maximum number of hosts and reasons that are counted separately. The others are counted together. */
const reasonsMax = 1_000;
const otherReasons = 'other reasons, or other hosts';

export interface Disconnect {
  readonly remote: Address;
  readonly listener: string;
  readonly reason: string;
}

interface Counted {
  readonly fields: { readonly peer: string; readonly listener: string; readonly reason: string };
  /** Occurrences since the last log message. */
  times: number;
}

/**
 * Logs why connections were closed. Some clients reconnect immediately, thousands of times, so only the first
 * disconnection for each host and reason is logged in full. Later ones are counted and summarized.
 */
export class DisconnectLog {
  readonly #logger: Logger;
  readonly #timers: Timers;
  readonly #counted = new Map<string, Counted>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(logger: Logger, timers: Timers) {
    this.#logger = logger;
    this.#timers = timers;
  }

  add({ remote, listener, reason: whole }: Disconnect): void {
    const reason = clipped(whole);
    const key = `${listener} ${remote.host} ${reason}`;
    const known = this.#counted.get(key);
    if (known !== undefined) known.times++;
    else if (this.#counted.size < reasonsMax) {
      this.#logger.warn({ peer: formatAddress(remote), listener, reason }, 'closed a connection');
      this.#counted.set(key, { fields: { peer: remote.host, listener, reason }, times: 0 });
    } else this.#countOther(listener);
    if (!this.#isClosed) this.#timer ??= this.#timers.after(summaryMs, () => this.#summarize());
  }

  /** Logs the remaining counts and stops the summaries. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#logCounts();
    this.#counted.clear();
  }

  #countOther(listener: string): void {
    const known = this.#counted.get(otherReasons);
    if (known !== undefined) known.times++;
    else this.#counted.set(otherReasons, { fields: { peer: '', listener, reason: otherReasons }, times: 1 });
  }

  #summarize(): void {
    this.#logCounts();
    this.#timer = this.#counted.size === 0 ? undefined : this.#timers.after(summaryMs, () => this.#summarize());
  }

  /** Logs the counts, and deletes the reasons that did not occur again. */
  #logCounts(): void {
    for (const [key, entry] of this.#counted) {
      if (entry.times === 0) this.#counted.delete(key);
      else this.#logger.warn({ ...entry.fields, times: entry.times }, 'closed more connections for the same reason');
      entry.times = 0;
    }
  }
}
