/** A value in a store, with the timestamp of the record that produced it. */
export interface Row<V> {
  readonly value: V;
  readonly timestamp: number;
}

/** The inclusive bounds of a range. Default: unbounded. */
export interface Range<K> {
  readonly from?: K | undefined;
  readonly to?: K | undefined;
  /** Iterates from the highest key to the lowest. */
  readonly reverse?: boolean | undefined;
}

/**
 * The rows of a store, ordered by their serialized keys. All calls are synchronous, because they are on the path of
 * every record.
 */
export interface Rows {
  get(key: Buffer): Row<Buffer> | undefined;
  set(key: Buffer, row: Row<Buffer>): void;
  delete(key: Buffer): void;
  /** Rows may change during the iteration, which continues with the next key that exists. */
  range(range: Range<Buffer>): Iterable<readonly [key: Buffer, row: Row<Buffer>]>;
}

/** The storage of one store. It is committed atomically. */
export interface StoreStorage {
  /** Opens the stored rows. A part, such as a segment of windows, can be dropped as a whole. */
  openRows(part?: number): Rows;
  dropRows(part: number): void;
  /** Returns the parts that were opened and not dropped, including those from before a restart. */
  parts(): number[];
  /** Finite numbers that are stored with the rows. They are not logged, so a restore must recompute them. */
  readonly numbers: Map<string, number>;
}
