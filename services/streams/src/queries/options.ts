import type { Window } from '../record.ts';
import type { KeyedRow } from '../stores/key-value-store.ts';
import type { Range } from '../stores/rows.ts';

/** Which instances have a partition of a store. They are named by their `applicationServer`, as `host:port`. */
export interface StoreLocation {
  /** The partition. */
  readonly partition: number;
  /** The instance that processes it; undefined if that is not known or has no `applicationServer`. */
  readonly active: string | undefined;
  /** The instances that keep copies. */
  readonly standbys: readonly string[];
  /** What this instance has of it. */
  readonly local: 'active' | 'standby' | undefined;
}

/** Which state a query reads. */
export interface QueryOptions {
  /** Reads the newest state, which a crash can take back. Default: true, but false with `exactly_once_v2`. */
  readonly uncommitted?: boolean | undefined;
  /** Lets standbys and restoring tasks answer, which may be behind. */
  readonly stale?: boolean | undefined;
  /** Reads only this partition. Needed for keys that the default partitioner has not placed. */
  readonly partition?: number | undefined;
}

/** Selects windows that start between two times, or sessions that overlap them. Both times are included. */
export interface TimeRange {
  /** Default: 0. */
  readonly timeFrom?: number | undefined;
  /** Default: no bound. */
  readonly timeTo?: number | undefined;
  /** The last row comes first. */
  readonly reverse?: boolean | undefined;
}

/** Which rows a page has. Default: all. */
export interface PageRequest<K> extends Range<K>, TimeRange {
  /** Only this key. */
  readonly key?: K | undefined;
  /** With `key`, in a versioned store: the version that was valid at this time. */
  readonly asOf?: number | undefined;
  /** The number of rows, up to 10,000. Default: 1,000. */
  readonly limit?: number | undefined;
  /** `next` of the page before. */
  readonly after?: string | undefined;
}

/** A row that a query has found. */
export interface QueriedRow<K, V> extends KeyedRow<K, V> {
  /** In stores of windows and sessions. */
  readonly window?: Window | undefined;
  /** In a versioned store: the time of the next version, if there is one. */
  readonly validTo?: number | undefined;
}

/** Some rows of a store. */
export interface Page<K, V> {
  /** There may be fewer than asked for, even none, although more follow. */
  readonly rows: readonly QueriedRow<K, V>[];
  /** Pass it as `after` for the next page. Undefined: this is the last one. */
  readonly next: string | undefined;
  /** The partitions that were read. */
  readonly partitions: readonly number[];
}

/** Reads a store from outside its topology. Ranges cover the partitions of this instance. */
export interface StoreView<K, V> {
  /** The value of a key; in a versioned store optionally as of a time. Undefined if there is none. */
  get(key: K, asOf?: number): Promise<V | undefined>;
  /** The same with its timestamp. */
  row(key: K, asOf?: number): Promise<QueriedRow<K, V> | undefined>;
  /** The rows between two keys, in the order of their bytes. They are read page by page. */
  range(range: Range<K>): AsyncIterable<QueriedRow<K, V>>;
  /** All rows; of windows and sessions optionally those of some times. */
  all(times?: TimeRange): AsyncIterable<QueriedRow<K, V>>;
  /** The windows or sessions of a key, the earliest first. */
  fetch(
    key: K,
    times?: TimeRange,
  ): AsyncIterable<QueriedRow<K, V> & { /** Its start and end. */ readonly window: Window }>;
  /** One page of rows, for callers that keep the cursor themselves. */
  page(request?: PageRequest<K>): Promise<Page<K, V>>;
}
