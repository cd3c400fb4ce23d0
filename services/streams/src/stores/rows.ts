/** A value in a store, with the time of the record that it comes from. */
export interface Row<V> {
  readonly value: V;
  readonly timestamp: number;
}

/** Bounds of a range, both included. Default: no bound. */
export interface Range<K> {
  readonly from?: K | undefined;
  readonly to?: K | undefined;
  /** From the highest key to the lowest. */
  readonly reverse?: boolean | undefined;
}

/**
 * What a store keeps: rows in the order of the bytes of their keys. All calls are synchronous, because every record
 * waits for them.
 */
export interface Rows {
  get(key: Buffer): Row<Buffer> | undefined;
  set(key: Buffer, row: Row<Buffer>): void;
  delete(key: Buffer): void;
  /** Rows may change during the iteration: it goes on with the next key that is there. */
  range(range: Range<Buffer>): Iterable<readonly [key: Buffer, row: Row<Buffer>]>;
}

/** All that one store keeps. It is committed as a whole. */
export interface StoreStorage {
  /** Opens what the store has kept. A part, for example of windows of the same time, can be dropped as a whole. */
  openRows(part?: number): Rows;
  dropRows(part: number): void;
  /** The parts that were opened and not dropped, also before a restart. */
  parts(): number[];
  /** Finite numbers that are kept with the rows. They are not in the changelog: restoring must compute them again. */
  readonly numbers: Map<string, number>;
}
