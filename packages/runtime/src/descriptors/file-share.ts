import { sleep, type Timers } from '../clock.ts';
import { isDiskError } from '../disk.ts';
import { Fifo } from '../fifo.ts';

/** A file that holds a descriptor of the share and can release it. */
export interface Holder {
  /** Closes the descriptor of an idle file immediately. */
  closeIdle(): void;
  /** Closes the descriptor after its writes are synced and its calls have completed. Never rejects. */
  closeWhenSynced(): Promise<void>;
}

/** The delay before a call is retried after the operating system had no descriptor for it, in milliseconds. */
const retryMs = 50;

/**
 * The descriptors for files. When they are exhausted, the file that has been idle longest is closed. If no file is
 * idle, callers wait in arrival order while other files are synced and closed.
 */
export class FileShare {
  /** The number of times that a file was reopened after its descriptor had been reclaimed. */
  reopenedCount = 0;
  /** Size of the writes that files without a descriptor keep in memory. */
  keptBytes = 0;
  readonly #max: () => number;
  readonly #timers: Timers;
  readonly #onShortage: (cause: string) => void;
  readonly #idle = new Set<Holder>();
  /** Holders with unsynced writes or calls in progress. */
  readonly #busy = new Set<Holder>();
  readonly #waiting = new Fifo<() => void>();
  #count = 0;
  #closingCount = 0;

  constructor(max: () => number, timers: Timers, onShortage: (cause: string) => void) {
    this.#max = max;
    this.#timers = timers;
    this.#onShortage = onShortage;
  }

  get count(): number {
    return this.#count;
  }

  /** Takes a descriptor if that is possible without waiting. */
  takeNow(): boolean {
    while (this.#count >= this.#max()) if (!this.#closeOldestIdle()) return false;
    this.#count++;
    return true;
  }

  release(): void {
    this.#count--;
    this.balance();
  }

  /**
   * Calls `use` with a descriptor of the share, which `use` must release unless it fails. The call is retried while the
   * operating system has no free descriptor, so the caller sees a slow disk rather than a failed disk.
   */
  async take<Result>(use: () => Result | Promise<Result>): Promise<Result> {
    for (;;) {
      if (!this.takeNow()) {
        await new Promise<void>((resolve) => {
          this.#waiting.push(resolve);
          this.balance();
        });
      }
      try {
        return await use();
      } catch (error) {
        const canRepeatNow = this.#relieve(error);
        this.release();
        if (!isDiskError(error, 'too-many-files')) throw error;
        if (!canRepeatNow) await sleep(this.#timers, retryMs);
      }
    }
  }

  /**
   * Runs a synchronous call that opens a file. If the operating system has no free descriptor, idle files are closed
   * first.
   */
  openNow<Result>(open: () => Result): Result {
    for (;;) {
      try {
        return open();
      } catch (error) {
        if (!this.#relieve(error)) throw error;
      }
    }
  }

  /** Records the state of a holder, and makes it the most recently used one. */
  place(holder: Holder, isIdle: boolean): void {
    this.forget(holder);
    (isIdle ? this.#idle : this.#busy).add(holder);
  }

  /** Excludes the descriptor of this holder from being reclaimed. */
  forget(holder: Holder): void {
    if (!this.#idle.delete(holder)) this.#busy.delete(holder);
  }

  /**
   * Assigns free descriptors to waiting callers. Closes files if callers are still waiting or if the share has shrunk.
   */
  balance(): void {
    if (this.#waiting.length === 0 && this.#count <= this.#max()) return;
    while (this.#waiting.length > 0 && this.takeNow()) this.#waiting.shift()?.();
    while (this.#count + this.#waiting.length - this.#closingCount > this.#max()) {
      if (!this.#closeOldestIdle() && !this.#closeOldestBusy()) return;
    }
  }

  /** Closes a file if the error indicates a lack of descriptors. Returns true if a descriptor is now free. */
  #relieve(error: unknown): boolean {
    if (!isDiskError(error, 'too-many-files')) return false;
    this.#onShortage(error.message);
    if (this.#closeOldestIdle()) return true;
    this.#closeOldestBusy();
    return false;
  }

  #closeOldestIdle(): boolean {
    const [oldest] = this.#idle;
    if (oldest === undefined) return false;
    this.#idle.delete(oldest);
    oldest.closeIdle();
    this.#count--;
    return true;
  }

  #closeOldestBusy(): boolean {
    const [oldest] = this.#busy;
    if (oldest === undefined) return false;
    this.#busy.delete(oldest);
    this.#closingCount++;
    void oldest.closeWhenSynced().then(() => {
      this.#closingCount--;
      this.release();
    });
    return true;
  }
}
