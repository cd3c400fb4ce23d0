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

/** Limits the bytes per second of all its callers together. The rate is positive, and may be infinite. */
export class RateLimit {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #bytesPerSecond: () => number;
  #owedMs = 0;
  #rate = 0;
  #settledMs = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, bytesPerSecond: () => number) {
    this.#runtime = runtime;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Waits until the bytes of earlier calls are paid for. A new rate takes effect within a second. */
  async take(bytes: number, signal?: AbortSignal): Promise<void> {
    for (let owedMs = this.charge(0); owedMs >= 1; owedMs = this.charge(0)) {
      await sleep(this.#runtime.timers, Math.min(owedMs, 1_000), signal);
    }
    this.charge(bytes);
  }

  /** Counts bytes without waiting, and returns the milliseconds until all bytes are paid for. */
  charge(bytes: number): number {
    const nowMs = this.#runtime.clock.monotonicMs();
    const rate = this.#bytesPerSecond();
    this.#owedMs = Math.max(0, this.#owedMs - (nowMs - this.#settledMs));
    // A higher rate shortens the wait. A lower one applies only to later bytes.
    if (rate > this.#rate) this.#owedMs *= this.#rate / rate;
    this.#owedMs += (1_000 * bytes) / rate;
    this.#settledMs = nowMs;
    this.#rate = rate;
    return this.#owedMs;
  }
}

/** Resolves with undefined if `work` has not settled in time, or when `signal` aborts. The work itself continues. */
export function within<Result>(
  { runtime, signal }: { readonly runtime: Pick<Runtime, 'timers'>; readonly signal?: AbortSignal },
  timeoutMs: number,
  work: Promise<Result>,
): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve(undefined);
    };
    const timer = runtime.timers.after(signal?.aborted ? 0 : timeoutMs, end);
    signal?.addEventListener('abort', end);
    void work.then(resolve, reject).then(end);
  });
}
