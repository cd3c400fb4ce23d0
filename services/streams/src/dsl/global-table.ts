import type { TableReader } from '../operators/table.ts';

/** A table that every instance has in full. Streams can join it by any key, without a repartition topic. */
export class GlobalKTable<K, V> {
  /** Name of its store, for queries. */
  readonly store: string;
  /** @internal */
  readonly reader: TableReader<K, V>;

  /** @internal */
  constructor(store: string, reader: TableReader<K, V>) {
    this.store = store;
    this.reader = reader;
  }
}
