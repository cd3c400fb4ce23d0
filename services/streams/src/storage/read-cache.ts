import type { ByteText } from './byte-text.ts';
import { type Entry, sizeOf } from './database.ts';

/** The room that the read caches of a thread share. Each time half of it is filled, all of them age. */
export class ReadCacheBudget {
  readonly caches: Set<ReadCache> = new Set();
  readonly #maxBytes: number;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  spend(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes <= this.#maxBytes / 2) return;
    this.#bytes = 0;
    for (const cache of this.caches) cache.age();
  }
}

/** Committed rows of a table that were read lately, also missing ones. Two generations make a hit one lookup. */
export class ReadCache {
  readonly #budget: ReadCacheBudget;
  #young = new Map<ByteText, Entry>();
  #old = new Map<ByteText, Entry>();

  constructor(budget: ReadCacheBudget) {
    this.#budget = budget;
    budget.caches.add(this);
  }

  get(key: ByteText): Entry | undefined {
    const young = this.#young.get(key);
    if (young !== undefined) return young;
    const old = this.#old.get(key);
    if (old !== undefined) this.add(old);
    return old;
  }

  add(entry: Entry): void {
    this.#young.set(entry.key, entry);
    this.#budget.spend(sizeOf(entry));
  }

  /** Follows a write. Rows that are only written, as in a restore, take no room. */
  update(entry: Entry): void {
    const young = this.#young.get(entry.key);
    if (young === undefined) this.#old.delete(entry.key);
    else {
      this.#young.set(entry.key, entry);
      this.#budget.spend(sizeOf(entry) - sizeOf(young));
    }
  }

  age(): void {
    this.#old = this.#young;
    this.#young = new Map();
  }

  close(): void {
    this.#budget.caches.delete(this);
  }
}
