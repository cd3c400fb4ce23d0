/** Remembers a change until a rebalancer waits for one. */
export class ChangeFlag {
  #isRaised = false;
  #onRaised: (() => void) | undefined;

  raise(): void {
    this.#isRaised = true;
    this.#onRaised?.();
  }

  clear(): void {
    this.#isRaised = false;
  }

  /** Also resolves when the signal aborts. Supports only one caller at a time. */
  raised(signal: AbortSignal): Promise<void> {
    if (this.#isRaised || signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        signal.removeEventListener('abort', done);
        this.#onRaised = undefined;
        resolve();
      };
      this.#onRaised = done;
      signal.addEventListener('abort', done, { once: true });
    });
  }
}
