import type { DownloadCache } from './download-cache.ts';

/**
 * Keeps the result of a remote read until a response contains it. A fetch drops a result that comes too late or does
 * not fit, and the next fetch then needs no download, even if the pages and blocks have left the caches.
 */
export class UndeliveredReads {
  readonly #cache: DownloadCache;
  readonly #running = new Map<string, Promise<unknown>>();

  constructor(cache: DownloadCache) {
    this.#cache = cache;
  }

  has(key: string): boolean {
    return this.#cache.find(key) !== undefined;
  }

  /** A result without a size is not kept. */
  get<Result extends object>(key: string, read: () => Promise<Result & { sizeBytes?: number }>): Promise<Result> {
    const start = async (): Promise<Result> => {
      const result = await ((this.#cache.find(key) as ReturnType<typeof read> | undefined) ?? read());
      if (result.sizeBytes !== undefined) this.#cache.put({ key, sizeBytes: result.sizeBytes }, result);
      return result;
    };
    const running = this.#running.get(key) ?? start().finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    return running as Promise<Result>;
  }

  delivered(key: string): void {
    this.#cache.delete(key);
  }
}
