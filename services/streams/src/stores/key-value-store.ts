import type { Serializer } from '@naru/client';
import { compacted } from './changelog-configs.ts';
import { LoggedStore } from './logged-store.ts';
import type { Range, Row, Rows } from './rows.ts';
import { type Scan, type ScannableStore, type Scanned, scanKeys } from './scan.ts';
import { checkStoreSerdes, StoreCodec, type StoreSerdes } from './store-codec.ts';
import type { StoreDefinition } from './store-definition.ts';

/** A row of a store with its key. */
export interface KeyedRow<K, V> extends Row<V> {
  readonly key: K;
}

/** The operations common to the stores of all tables. */
export interface TableStore<K, V> {
  /** Returns the value of a key, or undefined if there is none. */
  get(key: K): V | undefined;
  /** Returns the value of a key with its timestamp. */
  row(key: K): Row<V> | undefined;
  /** Sets the value of a key; null deletes the key. The timestamp defaults to the timestamp of the current record. */
  put(key: K, value: V | null, timestamp?: number): void;
  /** Iterates over all rows. The store may be modified during the iteration. */
  all(): Iterable<KeyedRow<K, V>>;
}

/** A key-value store, ordered by the serialized keys. */
export interface KeyValueStore<K, V, Written = V> extends TableStore<K, V> {
  /** Also accepts other types that the serde can write, such as a number for `serdes.long()`. Null deletes the key. */
  put(key: K, value: V | Written | null, timestamp?: number): void;
  /** Sets the value if the key has none. Returns the existing value, if any. */
  putIfAbsent(key: K, value: V | Written): V | undefined;
  /** Deletes the key and returns its last value. */
  delete(key: K): V | undefined;
  /** Iterates over the rows between two keys. The store may be modified during the iteration. */
  range(range: Range<K>): Iterable<KeyedRow<K, V>>;
}

/** Defines a key-value store. */
export function keyValue<const Name extends string, K, V, Written = never>(
  name: Name,
  serdes: StoreSerdes<K, V> & { readonly value: Serializer<Written> },
): StoreDefinition<Name, KeyValueStore<K, V, Written>> {
  checkStoreSerdes(name, serdes);
  return {
    name,
    topicConfigs: compacted,
    queryable: { kind: 'key-value', serdes },
    open: (host) => new LoggedKeyValueStore(host, new StoreCodec(serdes, host.changelogTopic), host.openRows()),
  };
}

class LoggedKeyValueStore<K, V> extends LoggedStore<K, K, V, Rows> implements KeyValueStore<K, V>, ScannableStore {
  putIfAbsent(key: K, value: V): V | undefined {
    const present = this.get(key);
    if (present === undefined) this.put(key, value);
    return present;
  }

  delete(key: K): V | undefined {
    const present = this.get(key);
    this.put(key, null);
    return present;
  }

  range({ from, to, reverse }: Range<K>): Iterable<KeyedRow<K, V>> {
    const bound = (key: K | undefined): Buffer | undefined => (key === undefined ? undefined : this.keyBytes(key));
    return this.read(this.rows.range({ from: bound(from), to: bound(to), reverse }));
  }

  all(): Iterable<KeyedRow<K, V>> {
    return this.range({});
  }

  scan(scan: Scan): Scanned {
    if (scan.key === undefined) this.logged.settle();
    return scanKeys(scan, this.rows, (key) => this.logged.get(key));
  }

  protected keyBytes(key: K): Buffer {
    return this.codec.keyBytes(key);
  }

  protected keyOf(bytes: Buffer): K {
    return this.codec.key(bytes);
  }
}
