import type { Timer, Timers } from '../clock.ts';
import { clearImmediate, clearTimeout, monotonicMs, setImmediate, setTimeout } from './real-time.ts';

/** The limit of setTimeout (2^31 − 1 ms). With a longer delay, setTimeout fires immediately. */
const timeoutMsMax = 2_147_483_647;

export const nodeTimers: Timers = {
  after: (delayMs, callback) => new NodeTimer(delayMs, callback),
  nextTurn: (callback) => {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  },
};

/**
 * A timer that never fires early. setTimeout can fire early, because it counts whole milliseconds of the event loop's
 * time.
 */
class NodeTimer implements Timer {
  readonly #deadlineMs: number;
  readonly #callback: () => void;
  #timeout: NodeJS.Timeout;

  constructor(delayMs: number, callback: () => void) {
    this.#deadlineMs = monotonicMs() + delayMs;
    this.#callback = callback;
    this.#timeout = this.#arm(delayMs);
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }

  #arm(delayMs: number): NodeJS.Timeout {
    // Node prints a warning for a delay that is negative or not a number.
    return setTimeout(this.#onTimeout, delayMs > 0 ? Math.min(Math.ceil(delayMs), timeoutMsMax) : 0);
  }

  readonly #onTimeout = (): void => {
    const leftMs = this.#deadlineMs - monotonicMs();
    if (leftMs > 0) this.#timeout = this.#arm(leftMs);
    else this.#callback();
  };
}
