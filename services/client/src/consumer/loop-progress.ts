/**
 * Tracks whether a loop over a consumer holds unprocessed records. The records count as processed when they are
 * committed or when the loop requests more.
 */
export class LoopProgress {
  isWorking = false;
  #waiting: (() => void)[] = [];

  finish(): void {
    this.isWorking = false;
    if (this.#waiting.length > 0) for (const resolve of this.#waiting.splice(0)) resolve();
  }

  finished(): Promise<void> {
    if (!this.isWorking) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}
