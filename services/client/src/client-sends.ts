import type { Timers } from '@naru/runtime';

/** The application's sends through one client. No automatic commit may pass a record whose send is pending. */
export class ClientSends {
  readonly producers = new Set<{ flush(): Promise<void> }>();
  /** Counts the failed sends that the code which handles a record may not have awaited. */
  failures = 0;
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
