import type { TableReader } from '../operators/table.ts';

/** A table that is fully replicated on every instance. Streams can join it by any key without repartitioning. */
export class GlobalKTable<K, V> {
  /** The name of the table's store, for queries. */
  readonly store: string;
  /** @internal */
  readonly reader: TableReader<K, V>;

  /** @internal */
  constructor(store: string, reader: TableReader<K, V>) {
    this.store = store;
    this.reader = reader;
  }
}
