import { sleep } from '../clock.ts';
import type { Runtime } from '../runtime.ts';

/** Runs a limited number of calls at a time, in the order of their arrival. */
export class Slots {
  readonly #waiting: (() => void)[] = [];
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free++;
      else next();
    }
  }
}

/** Limits the bytes per second of all its callers together. */
export class RateLimit {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #bytesPerSecond: () => number;
  #owedBytes = 0;
  #settledMs = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, bytesPerSecond: () => number) {
    this.#runtime = runtime;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Waits until the bytes of earlier calls are paid for. A new rate takes effect within a second. */
  async take(bytes: number, signal: AbortSignal): Promise<void> {
    for (let owedMs = this.#settle(); owedMs >= 1; owedMs = this.#settle()) {
      await sleep(this.#runtime.timers, Math.min(owedMs, 1_000), signal);
    }
    this.#owedBytes += bytes;
  }

  #settle(): number {
    const nowMs = this.#runtime.clock.monotonicMs();
    const bytesPerMs = this.#bytesPerSecond() / 1_000;
    this.#owedBytes = Math.max(0, this.#owedBytes - (nowMs - this.#settledMs) * bytesPerMs);
    this.#settledMs = nowMs;
    return this.#owedBytes / bytesPerMs;
  }
}

/** Resolves with undefined if `work` has not settled in time, or when `signal` aborts. The work itself continues. */
export function within<Result>(
  { runtime, signal }: { readonly runtime: Pick<Runtime, 'timers'>; readonly signal: AbortSignal },
  timeoutMs: number,
  work: Promise<Result>,
): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      timer.cancel();
      signal.removeEventListener('abort', end);
      resolve(undefined);
    };
    const timer = runtime.timers.after(signal.aborted ? 0 : timeoutMs, end);
    signal.addEventListener('abort', end);
    void work.then(resolve, reject).then(end);
  });
}
