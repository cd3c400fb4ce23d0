import type { Window } from '../record.ts';
import type { KeyedRow } from '../stores/key-value-store.ts';
import type { Range } from '../stores/rows.ts';

/** The instances that host a partition of a store, each identified by its `applicationServer` (`host:port`). */
export interface StoreLocation {
  /** The partition. */
  readonly partition: number;
  /** The instance with the active task. Undefined if it is unknown or has no `applicationServer`. */
  readonly active: string | undefined;
  /** The instances with standby replicas. */
  readonly standbys: readonly string[];
  /** The role of this instance for the partition, if any. */
  readonly local: 'active' | 'standby' | undefined;
}

/** Options that select the state that a query reads. */
export interface QueryOptions {
  /** Includes uncommitted updates, which a crash can roll back. Default: true, or false with `exactly_once_v2`. */
  readonly uncommitted?: boolean | undefined;
  /** Allows reads from standby and restoring tasks, which may return stale data. */
  readonly stale?: boolean | undefined;
  /** Reads only this partition. Required for keys that were not placed by the default partitioner. */
  readonly partition?: number | undefined;
}

/** Selects the windows that start in a time range, or the sessions that overlap it. Both bounds are inclusive. */
export interface TimeRange {
  /** Default: 0. */
  readonly timeFrom?: number | undefined;
  /** Default: no bound. */
  readonly timeTo?: number | undefined;
  /** Returns the rows in reverse order. */
  readonly reverse?: boolean | undefined;
}

/** Selects the rows of a page. Default: all rows. */
export interface PageRequest<K> extends Range<K>, TimeRange {
  /** Selects only this key. */
  readonly key?: K | undefined;
  /** Selects the version that was valid at this time. Requires `key` and a versioned store. */
  readonly asOf?: number | undefined;
  /** The maximum number of rows, up to 10,000. Default: 1,000. */
  readonly limit?: number | undefined;
  /** The `next` cursor of the previous page. */
  readonly after?: string | undefined;
}

/** A row returned by a query. */
export interface QueriedRow<K, V> extends KeyedRow<K, V> {
  /** Set for window and session stores. */
  readonly window?: Window | undefined;
  /** For a versioned store, the timestamp of the next version, if there is one. */
  readonly validTo?: number | undefined;
}

/** One page of the result of a query. */
export interface Page<K, V> {
  /** A page may have fewer rows than the limit, or none, even if more rows follow. */
  readonly rows: readonly QueriedRow<K, V>[];
  /** The cursor to pass as `after` for the next page. Undefined on the last page. */
  readonly next: string | undefined;
  /** The partitions that were read. */
  readonly partitions: readonly number[];
}

/** A read-only view of a store for interactive queries. Ranges cover the partitions of this instance. */
export interface StoreView<K, V> {
  /** Returns the value of a key, or undefined if there is none. For a versioned store, `asOf` selects a version. */
  get(key: K, asOf?: number): Promise<V | undefined>;
  /** Like `get`, but also returns the timestamp. */
  row(key: K, asOf?: number): Promise<QueriedRow<K, V> | undefined>;
  /** Iterates over the rows between two keys, ordered by their serialized keys. Rows are read page by page. */
  range(range: Range<K>): AsyncIterable<QueriedRow<K, V>>;
  /** Iterates over all rows. For window and session stores, `times` restricts the time range. */
  all(times?: TimeRange): AsyncIterable<QueriedRow<K, V>>;
  /** Iterates over the windows or sessions of a key, earliest first. */
  fetch(
    key: K,
    times?: TimeRange,
  ): AsyncIterable<QueriedRow<K, V> & { /** Its start and end. */ readonly window: Window }>;
  /** Returns one page of rows, for callers that manage the cursor themselves. */
  page(request?: PageRequest<K>): Promise<Page<K, V>>;
}
