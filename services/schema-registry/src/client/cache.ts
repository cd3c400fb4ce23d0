/** A map with at most `capacity` entries. The entry that was used least recently is evicted first. */
export class BoundedMap<K, V> {
  readonly #entries = new Map<K, V>();
  readonly #capacity: number;
  #newest: K | undefined;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get(key: K): V | undefined {
    const value = this.#entries.get(key);
    if (value !== undefined && key !== this.#newest) this.set(key, value);
    return value;
  }

  set(key: K, value: V): V {
    this.#entries.delete(key);
    this.#entries.set(key, value);
    this.#newest = key;
    if (this.#entries.size > this.#capacity) this.#entries.delete(this.#entries.keys().next().value as K);
    return value;
  }

  delete(key: K): void {
    this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
  }
}

/** Remembers the results of loads. Concurrent callers share one load, and a failure is not remembered. */
export class LoadCache<K, V> {
  readonly #entries: BoundedMap<K, V | Promise<V>>;

  constructor(capacity: number) {
    this.#entries = new BoundedMap(capacity);
  }

  /** Returns the value itself once it has been loaded, and a promise before that. */
  get(key: K, load: () => Promise<V>): V | Promise<V> {
    const known = this.#entries.get(key);
    if (known !== undefined) return known;
    const loading = load();
    loading.then(
      (value) => this.#entries.get(key) === loading && this.#entries.set(key, value),
      () => this.#entries.delete(key),
    );
    return this.#entries.set(key, loading);
  }

  peek(key: K): V | Promise<V> | undefined {
    return this.#entries.get(key);
  }

  clear(): void {
    this.#entries.clear();
  }
}

/** Continues with the result of a `LoadCache`, synchronously if it was cached. */
export function andThen<A, B>(value: A | Promise<A>, next: (value: A) => B | Promise<B>): B | Promise<B> {
  return value instanceof Promise ? value.then(next) : next(value);
}
