import { sleep, type Timer, type Timers } from '@naru/runtime';
import type { Pausable } from './request-budget.ts';

/** A changed quota ends waits after at most this time. */
const checkMs = 1_000;

interface Hold {
  untilMs: number;
  /** The quotas that caused it. */
  readonly version: unknown;
  timer: Timer;
}

export interface ThrottlesOptions {
  readonly timers: Timers;
  readonly nowMs: () => number;
  /** Differs after every change of a quota. */
  readonly quotaVersion: () => unknown;
}

/**
 * Connections and streams that are not read because their client has exceeded a quota (KIP-219). When a quota is
 * changed they are read again: the next request decides with the new quota.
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

  /** Pauses `source` for `ms`, or for longer if it waits already. */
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

  /** For calls, which cannot be paused: resolves after `ms`, rejects when `signal` aborts. */
  delay(ms: number, signal: AbortSignal): Promise<void> {
    return sleep(this.#options.timers, ms, signal);
  }

  /** To be called when `source` is closed. */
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
