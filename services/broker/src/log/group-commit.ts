/**
 * Group commit: one sync covers everything that was appended before the sync started. Calls that arrive during a sync
 * share the next sync. Calls in the same turn of the event loop also share a sync, because a round starts only after
 * the calling code has run.
 *
 * 1. A appends and calls `flush`. Round 1 starts.
 * 2. B and C append and call `flush` during round 1. That round may not cover their bytes, so they wait for round 2.
 * 3. Round 1 completes and A's call resolves. Round 2 starts, and then resolves the calls of B and C.
 */
export class GroupCommit {
  readonly #sync: () => Promise<void>;
  readonly #pause: (() => Promise<void> | undefined) | undefined;
  /** Settles after the last queued round or exclusive operation. Never rejects. */
  #last: Promise<void> = Promise.resolve();
  /** The round that new `flush` calls can still join. Cleared when that round starts. */
  #waiting: Promise<void> | undefined;

  /** `sync` must make all earlier appends durable. `pause` can delay a round, which further calls then still join. */
  constructor(sync: () => Promise<void>, pause?: () => Promise<void> | undefined) {
    this.#sync = sync;
    this.#pause = pause;
  }

  flush(): Promise<void> {
    if (this.#waiting !== undefined) return this.#waiting;
    const ready = this.#pause === undefined ? this.#last : this.#last.then(this.#pause);
    const round = ready.then(() => {
      this.#waiting = undefined;
      return this.#sync();
    });
    this.#waiting = round;
    this.#last = round.catch(() => {});
    return round;
  }

  /** Runs `work` between two syncs, because a truncation must not remove files that are being synced. */
  exclusive<T>(work: () => Promise<T>): Promise<T> {
    // A later `flush` needs a new round, after the work.
    this.#waiting = undefined;
    const done = this.#last.then(work);
    this.#last = done.then(
      () => {},
      () => {},
    );
    return done;
  }
}
