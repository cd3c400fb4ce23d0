import type { Timers } from '../clock.ts';

const resolved = Promise.resolve();

/** Runs `work` when the current event has been handled. Node's `queueMicrotask` creates a costly `AsyncResource`. */
export function soon(work: () => void): void {
  void resolved.then(work);
}

/**
 * Runs work once at the end of the current turn of the event loop, however often it was scheduled. For example one
 * fetch response covers the appends of five produce requests, and one progress report covers all partitions of one
 * sync.
 */
export class TurnEnd {
  readonly #timers: Timers;
  #pending = new Set<() => void>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** `work` is identified by reference: pass the same function each time. */
  schedule(work: () => void): void {
    if (this.#pending.size === 0) this.#timers.nextTurn(this.#run);
    this.#pending.add(work);
  }

  readonly #run = (): void => {
    const due = this.#pending;
    this.#pending = new Set();
    for (const work of due) work();
  };
}
