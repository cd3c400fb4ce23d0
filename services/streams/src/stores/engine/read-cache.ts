import type { Row } from '../rows.ts';
import { RowMap } from './row-map.ts';

/**
 * The memory that the read caches of a thread share. Each time half of it is filled, all caches start a new generation.
 */
export class ReadCacheBudget {
  readonly caches: Set<ReadCache> = new Set();
  /** The seed for hashing keys in memory. */
  readonly seed: number;
  readonly #maxBytes: number;
  #bytes = 0;

  constructor(maxBytes: number, seed: number) {
    this.seed = seed;
    this.#maxBytes = maxBytes;
  }

  spend(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes <= this.#maxBytes / 2) return;
    this.#bytes = 0;
    for (const cache of this.caches) cache.age();
  }
}

/** Caches recently read committed rows of a table, including misses. With two generations, a hit costs one lookup. */
export class ReadCache {
  readonly #budget: ReadCacheBudget;
  #young: RowMap;
  #old: RowMap;

  constructor(budget: ReadCacheBudget) {
    this.#budget = budget;
    this.#young = new RowMap(budget.seed);
    this.#old = new RowMap(budget.seed);
    budget.caches.add(this);
  }

  /** Calls `load` for a key that is not cached. */
  get(key: Buffer, load: (key: Buffer) => Row<Buffer> | undefined): Row<Buffer> | undefined {
    const young = this.#young.find(key);
    if (young >= 0) return this.#young.row(young);
    const old = this.#old.find(key);
    const row = old < 0 ? load(key) : this.#old.row(old);
    this.#set(key, row);
    return row;
  }

  /** Applies a commit. Rows that are only written, as in a restore, are not cached. */
  update(changes: RowMap): void {
    for (let id = 0; id < changes.size && this.#young.size + this.#old.size > 0; id++) {
      const key = changes.key(id);
      if (this.#young.find(key) >= 0 || this.#old.find(key) >= 0) this.#set(key, changes.row(id));
    }
  }

  age(): void {
    this.#old = this.#young;
    this.#young = new RowMap(this.#budget.seed);
  }

  close(): void {
    this.#budget.caches.delete(this);
  }

  #set(key: Buffer, row: Row<Buffer> | undefined): void {
    const before = this.#young.bytes;
    this.#young.set(key, row?.value ?? null, row?.timestamp ?? 0);
    this.#budget.spend(this.#young.bytes - before);
  }
}
