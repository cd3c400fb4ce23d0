/**
 * Lets a rebalance change the assignment and call the application's listener only while the application is in `poll`. A
 * listener therefore never runs concurrently with the code that processes records, and no partition is revoked while
 * its records are being processed.
 */
export class PollGate {
  readonly #onLeave: () => void;
  #isOpen = false;
  #isBusy = false;
  #waiting: (() => void) | undefined;

  constructor(onLeave: () => void) {
    this.#onLeave = onLeave;
  }

  /** Whether a rebalance is in progress, in which case a poll must neither return records nor end. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Whether the application is waiting in `poll`. */
  get isIdle(): boolean {
    return this.#isOpen && !this.#isBusy;
  }

  /** Whether a rebalance is waiting for the next poll. */
  get isAwaited(): boolean {
    return this.#waiting !== undefined;
  }

  /** Called when a poll starts. */
  open(): void {
    this.#isOpen = true;
    const waiting = this.#waiting;
    if (waiting === undefined) return;
    this.#waiting = undefined;
    this.#isBusy = true;
    waiting();
  }

  /** Called when a poll ends. */
  close(): void {
    this.#isOpen = false;
  }

  /** Resolves during a poll, which then waits for `leave`. Supports only one caller at a time. */
  enter(): Promise<void> {
    if (this.#isOpen) {
      this.#isBusy = true;
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      this.#waiting = resolve;
    });
  }

  /** Abandons a waiting `enter`, which then never resolves. */
  forget(): void {
    this.#waiting = undefined;
  }

  leave(): void {
    this.#isBusy = false;
    this.#onLeave();
  }
}
