/**
 * Collections that allocate their table with the first entry. An empty `Set` or `Map` occupies about 170 bytes, and a
 * broker has a dozen of them for each partition, most of which are never used.
 */

export class LazySet<T> implements Iterable<T> {
  #items: Set<T> | undefined;

  get size(): number {
    return this.#items?.size ?? 0;
  }

  has(item: T): boolean {
    return this.#items?.has(item) ?? false;
  }

  add(item: T): void {
    this.#items ??= new Set();
    this.#items.add(item);
  }

  delete(item: T): void {
    this.#items?.delete(item);
  }

  clear(): void {
    this.#items?.clear();
  }

  [Symbol.iterator](): Iterator<T> {
    return (this.#items ?? noItems).values();
  }
}

export class LazyMap<K, V> implements Iterable<[K, V]> {
  #entries: Map<K, V> | undefined;

  get size(): number {
    return this.#entries?.size ?? 0;
  }

  get(key: K): V | undefined {
    return this.#entries?.get(key);
  }

  set(key: K, value: V): void {
    this.#entries ??= new Map();
    this.#entries.set(key, value);
  }

  delete(key: K): void {
    this.#entries?.delete(key);
  }

  clear(): void {
    this.#entries?.clear();
  }

  [Symbol.iterator](): Iterator<[K, V]> {
    return this.#entries?.entries() ?? noItems.values();
  }
}

const noItems: ReadonlySet<never> = new Set();
