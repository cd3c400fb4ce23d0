/** Decides when a round starts, and returns its result. Further calls join the round until then. */
export type Admission = (round: () => Promise<void>) => Promise<void>;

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
  readonly #admit: Admission | undefined;
  /** Settles after the last queued round or exclusive operation. Never rejects. */
  #last: Promise<void> = Promise.resolve();
  /** The round that new `flush` calls can still join. Cleared when that round starts. */
  #waiting: Promise<void> | undefined;

  /** `sync` must make all earlier appends durable. */
  constructor(sync: () => Promise<void>, admit?: Admission) {
    this.#sync = sync;
    this.#admit = admit;
  }

  flush(): Promise<void> {
    if (this.#waiting !== undefined) return this.#waiting;
    const start = (): Promise<void> => {
      this.#waiting = undefined;
      return this.#sync();
    };
    const round = this.#last.then(() => this.#admit?.(start) ?? start());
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
