import { setMaxListeners } from 'node:events';
import { sleep, type Timer, type Timers } from '@naru/runtime';

/** The share of the shutdown time that a task has for its last commit before the connector's calls are aborted. */
const commitShare = 0.6;

/** The state that a task should have, and the deadlines of its shutdown. */
export class Control {
  isPaused = false;
  isStopping = false;
  /** The first error. */
  failure: { readonly error: unknown } | undefined;
  /** Resolves when the time for the shutdown has elapsed. */
  readonly expired: Promise<void>;
  readonly #timers: Timers;
  readonly #shutdownMs: number;
  readonly #connector = new AbortController();
  readonly #onLaterError: (error: unknown) => void;
  #isAborted = false;
  #changed = new AbortController();
  #deadlines: readonly Timer[] = [];
  #expire = (): void => {};

  constructor(timers: Timers, shutdownMs: number, onLaterError: (error: unknown) => void) {
    this.#onLaterError = onLaterError;
    this.#timers = timers;
    this.#shutdownMs = shutdownMs;
    this.expired = new Promise((resolve) => {
      this.#expire = resolve;
    });
    setMaxListeners(0, this.#connector.signal);
  }

  /** The signal of the connector. */
  get signal(): AbortSignal {
    return this.#connector.signal;
  }

  /** Whether the task has failed or its calls were aborted. Their results cannot be trusted after that. */
  get hasFailed(): boolean {
    return this.failure !== undefined || this.#isAborted;
  }

  /** Aborted at the next change of `isPaused` or `isStopping`. */
  get changed(): AbortSignal {
    return this.#changed.signal;
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
    this.#notify();
  }

  stop(): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.#deadlines = [
      this.#timers.after(this.#shutdownMs * commitShare, () => this.abort()),
      this.#timers.after(this.#shutdownMs, this.#expire),
    ];
    this.#notify();
  }

  /** Stops the task with this error. Errors after the first one or after the abort are probably consequences. */
  fail(error: unknown): void {
    const isExpected = error === interrupted || (this.#isAborted && Object(error).name === 'AbortError');
    if (!isExpected && !this.hasFailed) this.failure = { error };
    else if (!isExpected && error !== this.failure?.error) this.#onLaterError(error);
    this.stop();
  }

  /** Aborts the connector's calls. */
  abort(): void {
    this.#isAborted = true;
    this.#connector.abort();
  }

  /** Resolves at the next change, or after `delayMs`. */
  async wait(delayMs = 2 ** 30): Promise<void> {
    if (!this.isStopping) await sleep(this.#timers, delayMs, this.changed).catch(() => {});
  }

  dispose(): void {
    this.stop();
    this.abort();
    for (const timer of this.#deadlines) timer.cancel();
  }

  #notify(): void {
    const changed = this.#changed;
    this.#changed = new AbortController();
    changed.abort();
  }
}

/** Thrown to abandon the current records because the task stops or has lost partitions. It is not a failure. */
export const interrupted = Symbol('interrupted');
