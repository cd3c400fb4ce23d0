import type { Runtime } from '@naru/runtime';

interface Waiter {
  /** Returns true when the waiter has resolved or failed. */
  check(): boolean;
  fail(error: unknown): void;
}

export interface WaitOptions {
  /** Monotonic milliseconds. */
  readonly deadlineMs: number;
  /** Creates the error that is thrown at the deadline. */
  readonly timeoutError: () => Error;
  readonly signal?: AbortSignal | undefined;
}

/** Callers that wait for a certain state of the metadata. */
export class Waiters {
  readonly #runtime: Runtime;
  readonly #waiters = new Set<Waiter>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get size(): number {
    return this.#waiters.size;
  }

  /**
   * Resolves with the first value that `check` returns. `check` is called now and at every `settle`; an exception
   * rejects the promise.
   */
  waitUntil<T>(check: () => T | undefined, options: WaitOptions): Promise<T> {
    const { deadlineMs, timeoutError, signal } = options;
    return new Promise((resolve, reject) => {
      if (signal?.aborted) {
        reject(signal.reason);
        return;
      }
      const settle = (outcome: () => void): void => {
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
        this.#waiters.delete(waiter);
        outcome();
      };
      const waiter: Waiter = {
        check: () => {
          try {
            const value = check();
            if (value === undefined) return false;
            settle(() => resolve(value));
          } catch (error) {
            settle(() => reject(error));
          }
          return true;
        },
        fail: (error) => settle(() => reject(error)),
      };
      const onAbort = (): void => waiter.fail(signal?.reason);
      const delayMs = Math.max(0, deadlineMs - this.#runtime.clock.monotonicMs());
      const timer = this.#runtime.timers.after(delayMs, () => waiter.fail(timeoutError()));
      signal?.addEventListener('abort', onAbort, { once: true });
      if (!waiter.check()) this.#waiters.add(waiter);
    });
  }

  /** Checks all waiters, because the metadata may have changed. */
  settle(): void {
    for (const waiter of [...this.#waiters]) waiter.check();
  }

  failAll(error: () => Error): void {
    for (const waiter of [...this.#waiters]) waiter.fail(error());
  }
}
