import { Fifo, type Runtime, sleep } from '@naru/runtime';

export const cachedBytesMax = 32 * 1_048_576;
const downloadsMax = 24;
const entryOverheadBytes = 1_024;
/** A failure is remembered for this long, so that clients that retry at once do not flood the store. */
export const failureMs = 1_000;

interface Entry {
  readonly content: Promise<unknown>;
  /** Undefined while the download is in progress. */
  costBytes?: number;
  retryAtMs?: number;
}

/**
 * The recently used parts of immutable objects. A download belongs to the cache and not to a request, so it is shared
 * by all readers and outlives a fetch that times out.
 */
export class DownloadCache {
  downloadedBytes = 0;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #bytesPerSecond: () => number;
  /** The least recently used entry is the first. */
  readonly #entries = new Map<string, Entry>();
  readonly #queue = new Fifo<() => void>();
  #bytes = 0;
  #downloadsCount = 0;
  /** The time at which the rate limit admits the next download. */
  #admitsAtMs = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, bytesPerSecond: () => number) {
    this.#runtime = runtime;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Whether another download would have to wait. */
  get isBusy(): boolean {
    return this.#downloadsCount >= downloadsMax || this.#admitsAtMs > this.#runtime.clock.monotonicMs() + 100;
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  /** All calls with one key must have the same type of content. */
  get<Content>(key: string, sizeBytes: number, download: () => Promise<Content>): Promise<Content> {
    const retryAtMs = this.#entries.get(key)?.retryAtMs;
    if (retryAtMs !== undefined && retryAtMs <= this.#runtime.clock.monotonicMs()) this.#evict(key);
    const entry = this.#entries.get(key) ?? this.#start(sizeBytes, download);
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    return entry.content as Promise<Content>;
  }

  #start(sizeBytes: number, download: () => Promise<unknown>): Entry {
    const entry: Entry = { content: this.#inTurn(sizeBytes, download) };
    entry.content.then(
      () => this.#keep(entry, sizeBytes),
      () => {
        entry.retryAtMs = this.#runtime.clock.monotonicMs() + failureMs;
        this.#keep(entry, 0);
      },
    );
    return entry;
  }

  async #inTurn(sizeBytes: number, download: () => Promise<unknown>): Promise<unknown> {
    if (++this.#downloadsCount > downloadsMax) await new Promise<void>((resolve) => this.#queue.push(resolve));
    try {
      const nowMs = this.#runtime.clock.monotonicMs();
      const waitMs = Math.max(0, this.#admitsAtMs - nowMs);
      this.#admitsAtMs = nowMs + waitMs + (1_000 * sizeBytes) / this.#bytesPerSecond();
      if (waitMs >= 1) await sleep(this.#runtime.timers, waitMs);
      return await download();
    } finally {
      this.#downloadsCount--;
      this.#queue.shift()?.();
    }
  }

  /** The new entry stays even if it is larger than the cache, because its reader may come back for it. */
  #keep(entry: Entry, sizeBytes: number): void {
    this.downloadedBytes += sizeBytes;
    this.#bytes += sizeBytes + entryOverheadBytes;
    for (const [key, { costBytes }] of this.#entries) {
      if (this.#bytes <= cachedBytesMax) break;
      if (costBytes !== undefined) this.#evict(key);
    }
    entry.costBytes = sizeBytes + entryOverheadBytes;
  }

  #evict(key: string): void {
    this.#bytes -= this.#entries.get(key)?.costBytes ?? 0;
    this.#entries.delete(key);
  }
}
