import type { Lifetime } from '@naru/client/internal';
import { sleep, type Timers } from '@naru/runtime';

/** The share of the shutdown time that a task has for its last commit before the connector's calls are aborted. */
const commitShare = 0.6;

/** The pause and the first failure of a task. */
export class Control {
  isPaused = false;
  failure: { readonly error: unknown } | undefined;
  readonly #lifetime: Lifetime;
  readonly #timers: Timers;
  readonly #shutdownMs: number;
  readonly #onLaterError: (error: unknown) => void;
  #changed = new AbortController();

  constructor(lifetime: Lifetime, timers: Timers, shutdownMs: number, onLaterError: (error: unknown) => void) {
    this.#lifetime = lifetime;
    this.#timers = timers;
    this.#shutdownMs = shutdownMs;
    this.#onLaterError = onLaterError;
    lifetime.closing.addEventListener('abort', () => this.#notify());
  }

  /** Whether the task has failed or its calls were aborted. Their results cannot be trusted after that. */
  get hasFailed(): boolean {
    return this.failure !== undefined || this.#lifetime.aborted.aborted;
  }

  /** Aborted at the next change of `isPaused`, or when the task begins to close. */
  get changed(): AbortSignal {
    return this.#changed.signal;
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
    this.#notify();
  }

  stop(): void {
    const expireMs = this.#shutdownMs;
    if (!this.#lifetime.isClosing) this.#lifetime.close({ abortMs: expireMs * commitShare, expireMs });
  }

  /** Stops the task with this error. Errors after the first one or after the abort are probably consequences. */
  fail(error: unknown): void {
    const isExpected = error === interrupted || (this.#lifetime.aborted.aborted && Object(error).name === 'AbortError');
    if (!isExpected && !this.hasFailed) this.failure = { error };
    else if (!isExpected && error !== this.failure?.error) this.#onLaterError(error);
    this.stop();
  }

  /** Resolves at the next change, or after `delayMs`. */
  async wait(delayMs = 2 ** 30): Promise<void> {
    if (!this.#lifetime.isClosing) await sleep(this.#timers, delayMs, this.changed).catch(() => {});
  }

  #notify(): void {
    const changed = this.#changed;
    this.#changed = new AbortController();
    changed.abort();
  }
}

/** Thrown to abandon the current records because the task stops or has lost partitions. It is not a failure. */
export const interrupted = Symbol('interrupted');
