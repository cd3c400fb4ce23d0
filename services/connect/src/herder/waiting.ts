import type { Timers } from '@naru/runtime';

/** Lets the parts of a herder wait for conditions on their shared state. */
export class Changes {
  readonly #listeners = new Set<() => void>();
  #isScheduled = false;

  /** Calls the listeners after the caller has completed its change. */
  readonly notify = (): void => {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      for (const listener of [...this.#listeners]) listener();
    });
  };

  listen(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Resolves when the condition holds, or rejects with the reason of the signal. */
  until(condition: () => boolean, signal: AbortSignal): Promise<void> {
    let check = (): void => {};
    const holds = new Promise<void>((resolve) => {
      check = () => void (condition() && resolve());
    });
    this.#listeners.add(check);
    check();
    return unlessAborted(holds, signal).finally(() => this.#listeners.delete(check));
  }
}

/** Stops waiting for the work when the signal is aborted. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/** Waits for work that the caller can do without. Returns whether it succeeded in time. */
export async function attempt(
  timers: Timers,
  limitMs: number,
  work: (signal: AbortSignal) => Promise<unknown>,
): Promise<boolean> {
  const limit = new AbortController();
  const timer = timers.after(limitMs, () => limit.abort());
  try {
    await unlessAborted(work(limit.signal), limit.signal);
    return true;
  } catch {
    return false;
  } finally {
    timer.cancel();
  }
}
