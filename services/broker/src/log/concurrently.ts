/** The number of logs that are opened or closed at a time. It keeps the disk busy while single logs wait for syncs. */
export const logsMax = 16;

/** Runs `work` for all items, several at a time. After a failure, waits for the running calls and starts no others. */
export async function forEachConcurrently<T>(items: Iterable<T>, work: (item: T) => Promise<void>): Promise<void> {
  const pending = [...items].reverse();
  const run = async (): Promise<void> => {
    try {
      for (let item = pending.pop(); item !== undefined; item = pending.pop()) await work(item);
    } finally {
      pending.length = 0;
    }
  };
  for (const result of await Promise.allSettled(Array.from({ length: logsMax }, run))) {
    if (result.status === 'rejected') throw result.reason;
  }
}

/** The most calls in one wave, which bounds the time that its first call waits for the others. */
const waveCallsMax = 512;

/**
 * Runs calls in waves, several at a time, and settles the calls of a wave together. Thousands of concurrent creations
 * would queue their disk operations ahead of the syncs of other logs, and creations that end one by one would each
 * write the manifest.
 */
export class Waves {
  /** Each function runs a call and returns the function that settles it. */
  readonly #waiting: (() => Promise<() => void>)[] = [];
  #last: Promise<void> = Promise.resolve();

  run<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      this.#waiting.push(async () => {
        const result = work();
        await result.catch(() => {});
        return () => resolve(result);
      });
      if (this.#waiting.length % waveCallsMax === 1) this.#last = this.#last.then(() => this.#runWave());
    });
  }

  async #runWave(): Promise<void> {
    const settlers: (() => void)[] = [];
    await forEachConcurrently(this.#waiting.splice(0, waveCallsMax), async (call) => void settlers.push(await call()));
    for (const settle of settlers) settle();
  }
}
