import type { Timers } from '@naru/runtime';

/** The application's sends through one client. No automatic commit may pass a record whose send is pending. */
export class ClientSends {
  readonly producers = new Set<{ flush(): Promise<void> }>();
  /** Counts the failed sends that the code which handles a record may not have awaited. */
  failures = 0;
  /** Set by workers. Returns the sends of the job whose handler makes the current call. */
  ofCallingJob: (() => JobSends | undefined) | undefined;
  readonly #timers: Timers;
  #waits = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  onFailure(hasCallback: boolean): void {
    if (hasCallback || this.#waits > 0) this.failures++;
  }

  /** Resolves when the sends so far have succeeded or failed. Undefined if the client has no producer. */
  settled(): Promise<void> | undefined {
    return this.producers.size === 0 ? undefined : this.#settled();
  }

  async #settled(): Promise<void> {
    this.#waits++;
    await Promise.all(Array.from(this.producers, (producer) => producer.flush()));
    // An unhandled rejection ends the process only after the microtasks.
    await new Promise<void>((resolve) => this.#timers.nextTurn(resolve));
    this.#waits--;
  }
}

/** The sends of one job, which is accepted only when they are stored. */
export class JobSends {
  #pendingCount = 0;
  #waiter: { readonly resolve: () => void; readonly reject: (error: unknown) => void } | undefined;

  track<Failure, Result>(callback: (error: Failure, result: Result) => unknown): typeof callback {
    this.#pendingCount++;
    return (error, result) => {
      this.#pendingCount--;
      if (error !== null) this.#waiter?.reject(error);
      else if (this.#pendingCount === 0) this.#waiter?.resolve();
      return callback(error, result);
    };
  }

  /** Waits for the sends that the handler has not awaited, and rejects if one fails. Undefined if there is none. */
  stored(): Promise<void> | undefined {
    if (this.#pendingCount === 0) return undefined;
    return new Promise((resolve, reject) => {
      this.#waiter = { resolve, reject };
    });
  }
}
