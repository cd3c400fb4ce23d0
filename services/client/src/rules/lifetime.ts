import { setMaxListeners } from 'node:events';
import type { Timer, Timers } from '@naru/runtime';

/** While `closing`, running work may finish. Once `aborted`, its results no longer count. */
export type Phase = 'open' | 'closing' | 'aborted' | 'closed';

export interface CloseLimits {
  /** The time after which running work is aborted. */
  readonly abortMs: number;
  /** The time after which nothing is waited for any more; default: `abortMs`. */
  readonly expireMs?: number;
}

/**
 * The closing state of a client, consumer, run, worker, stream thread or task. Lifetimes form a tree. From the `close`
 * of a lifetime or of one of its ancestors, no record starts and no failure is blamed on a record. Each owner still
 * closes its own lifetime, when its turn has come.
 */
export class Lifetime {
  /** The phase of this lifetime alone. */
  phase: Phase = 'open';
  /** Resolves when the time for closing has elapsed. */
  readonly expired: Promise<void>;
  readonly #timers: Timers;
  readonly #closing = new AbortController();
  readonly #aborted = new AbortController();
  readonly #deadlines: Timer[] = [];
  #parent: Lifetime | undefined;
  /** Holds 1 from the `close` of the lifetime that has shared it. */
  #shared: Int32Array | undefined;
  #isSpared: (() => boolean) | undefined;
  #expire = (): void => {};

  /** With the result of `share`, this is a child of a lifetime in another thread. */
  constructor(timers: Timers, shared?: Int32Array) {
    this.#timers = timers;
    this.#shared = shared;
    this.expired = new Promise((resolve) => {
      this.#expire = resolve;
    });
    setMaxListeners(0, this.closing, this.aborted);
  }

  /** Whether this lifetime or an ancestor has begun to close. */
  get isClosing(): boolean {
    if (this.phase !== 'open') return !this.#isSpared?.();
    return this.#parent?.isClosing ?? (this.#shared !== undefined && Atomics.load(this.#shared, 0) === 1);
  }

  /** Aborts when this lifetime leaves the phase `open`. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborts when this lifetime leaves the phase `closing`. */
  get aborted(): AbortSignal {
    return this.#aborted.signal;
  }

  child(): Lifetime {
    const child = new Lifetime(this.#timers);
    child.#parent = this;
    return child;
  }

  /** Lets another thread see the `close` of this root at once, even while that thread reads no messages. */
  share(): Int32Array {
    this.#shared ??= new Int32Array(new SharedArrayBuffer(4));
    if (this.phase !== 'open') Atomics.store(this.#shared, 0, 1);
    return this.#shared;
  }

  /** The open descendants keep serving the callers that `isSpared` accepts, which could not finish otherwise. */
  spare(isSpared: () => boolean): void {
    this.#isSpared = isSpared;
  }

  /** A later call can shorten the limits. */
  close(limits?: CloseLimits): void {
    if (limits !== undefined && this.phase !== 'closed') {
      const { abortMs, expireMs = abortMs } = limits;
      const timers = this.#timers;
      this.#deadlines.push(
        timers.after(abortMs, () => this.abort()),
        timers.after(expireMs, this.#expire),
      );
    }
    if (this.phase !== 'open') return;
    this.phase = 'closing';
    if (this.#shared !== undefined) this.share();
    this.#closing.abort();
  }

  abort(): void {
    this.close();
    if (this.phase === 'closing') this.phase = 'aborted';
    this.#aborted.abort();
  }

  /** Called when the owner has released everything. */
  end(): void {
    this.phase = 'closed';
    for (const deadline of this.#deadlines.splice(0)) deadline.cancel();
    if (this.#shared !== undefined) this.share();
    this.#closing.abort();
    this.#aborted.abort();
  }

  /**
   * Decides about a record whose attempt has failed. While closing, the application may have closed what its code
   * needs, so the failure says nothing about the record, which is released to be read again.
   */
  onFailure(isLastAttempt: boolean): 'retry' | 'give-up' | 'release' {
    if (this.isClosing) return 'release';
    return isLastAttempt ? 'give-up' : 'retry';
  }
}
