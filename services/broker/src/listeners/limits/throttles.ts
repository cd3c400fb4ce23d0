import { sleep, type Timer, type Timers } from '@naru/runtime';
import type { Pausable } from './request-budget.ts';

/** A quota change ends existing throttling within this time. */
const checkMs = 1_000;

interface Hold {
  untilMs: number;
  /** The version of the quotas that caused the throttling. */
  readonly version: unknown;
  timer: Timer;
}

export interface ThrottlesOptions {
  readonly timers: Timers;
  readonly nowMs: () => number;
  /** Returns a different value after every quota change. */
  readonly quotaVersion: () => unknown;
}

/**
 * Connections and streams that are not read because their client has exceeded a quota (KIP-219). When a quota changes,
 * they are resumed, and the next request is checked against the new quota.
 */
export class Throttles {
  readonly #options: ThrottlesOptions;
  readonly #holds = new Map<Pausable, Hold>();

  constructor(options: ThrottlesOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#holds.size;
  }

  /** Pauses `source` for `ms`, unless it is already paused for longer. */
  hold(source: Pausable, ms: number): void {
    const untilMs = this.#options.nowMs() + ms;
    const hold = this.#holds.get(source);
    if (hold !== undefined) {
      hold.untilMs = Math.max(hold.untilMs, untilMs);
      return;
    }
    const version = this.#options.quotaVersion();
    this.#holds.set(source, { untilMs, version, timer: this.#checkLater(source, ms) });
    source.pause();
  }

  /** Throttles a call, which cannot be paused. Resolves after `ms`, and rejects when `signal` aborts. */
  delay(ms: number, signal: AbortSignal): Promise<void> {
    return sleep(this.#options.timers, ms, signal);
  }

  /** Must be called when `source` is closed. */
  forget(source: Pausable): void {
    this.#holds.get(source)?.timer.cancel();
    this.#holds.delete(source);
  }

  #checkLater(source: Pausable, ms: number): Timer {
    return this.#options.timers.after(Math.min(ms, checkMs), () => this.#check(source));
  }

  #check(source: Pausable): void {
    const hold = this.#holds.get(source);
    if (hold === undefined) return;
    const leftMs = hold.untilMs - this.#options.nowMs();
    if (leftMs > 0 && hold.version === this.#options.quotaVersion()) {
      hold.timer = this.#checkLater(source, leftMs);
      return;
    }
    this.#holds.delete(source);
    source.resume();
  }
}
