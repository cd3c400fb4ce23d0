import { type FlushListener, type KeyedRows, type LoggedRows, UncachedRows, write } from './logged-rows.ts';
import { RecordCache } from './record-cache.ts';
import type { Row } from './rows.ts';
import type { StoreCodec } from './store-codec.ts';
import type { RestorableStore, RestoredChange, StoreHost } from './store-definition.ts';

/** The base of key-value, window and session stores. It has one row for each changelog key, and the record cache. */
export abstract class LoggedStore<Key, K, V, Kept extends KeyedRows> implements RestorableStore {
  protected readonly host: StoreHost;
  protected readonly codec: StoreCodec<K, V>;
  protected readonly rows: Kept;
  protected readonly logged: LoggedRows;

  constructor(host: StoreHost, codec: StoreCodec<K, V>, rows: Kept) {
    this.host = host;
    this.codec = codec;
    this.rows = rows;
    this.logged = host.cache === undefined ? new UncachedRows(host, rows) : new RecordCache(host, host.cache, rows);
  }

  /** The key in the changelog. */
  protected abstract keyBytes(key: Key): Buffer;
  protected abstract keyOf(bytes: Buffer): Key;

  /** Returns the timestamp of a row, given the timestamp of its changelog record. */
  protected timeOf(_key: Key, logged: number): number {
    return logged;
  }

  get(key: Key): V | undefined {
    return this.row(key)?.value;
  }

  row(key: Key): Row<V> | undefined {
    return this.#decoded(key, this.logged.get(this.keyBytes(key)));
  }

  /** Returns the row as downstream operators have seen it, without the cached updates. */
  forwardedRow(key: Key): Row<V> | undefined {
    return this.#decoded(key, this.logged.forwarded(this.keyBytes(key)));
  }

  #decoded(key: Key, row: Row<Buffer> | undefined): Row<V> | undefined {
    return row && { value: this.codec.value(row.value) as V, timestamp: this.timeOf(key, row.timestamp) };
  }

  put(key: Key, value: V | null, timestamp: number = this.host.current().timestamp): void {
    this.logged.put(this.keyBytes(key), this.codec.valueBytes(value), timestamp);
  }

  /** Returns an independent copy of a value. */
  copy(value: V): V {
    return this.codec.value(this.codec.valueBytes(value)) as V;
  }

  checkValue(value: V | null): void {
    this.codec.valueBytes(value);
  }

  restore({ key, value, timestamp }: RestoredChange): void {
    write(this.rows, key, value, timestamp);
  }

  flushSteps(): Iterable<void> {
    return this.logged.flushSteps();
  }

  /** Returns false if the store has no cache, in which case the caller must forward each update. */
  listen(listener: FlushListener<Key, V>): boolean {
    return this.logged.listen({
      wantsOldValues: listener.wantsOldValues,
      forward: ({ key: bytes, value: { newValue, oldValue }, timestamp, headers }) => {
        const key = this.keyOf(bytes);
        const value = { newValue: this.codec.value(newValue), oldValue: this.codec.value(oldValue) };
        listener.forward({ key, value, timestamp: this.timeOf(key, timestamp), headers });
      },
    });
  }

  protected *read(found: Iterable<readonly [Buffer, Row<Buffer>]>): Iterable<Row<V> & { readonly key: Key }> {
    this.logged.settle();
    for (const [bytes, { value, timestamp }] of found) {
      const key = this.keyOf(bytes);
      yield { key, value: this.codec.value(value) as V, timestamp: this.timeOf(key, timestamp) };
      this.logged.settle();
    }
  }
}
