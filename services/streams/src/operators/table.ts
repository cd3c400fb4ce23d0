import { type Change, type StreamRecord, withValue } from '../record.ts';
import type { TableStore } from '../stores/key-value-store.ts';
import { LoggedStore } from '../stores/logged-store.ts';
import type { Row } from '../stores/rows.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { LoggedVersionedStore, latestVersion } from '../stores/versioned-store.ts';
import type { ProcessorContext, ProcessorSupplier } from '../topology/processor.ts';

/** The interface through which other operators use a table. */
export interface Table<K, V> {
  /** Returns a reader of the rows, and materializes the table if necessary. */
  reader(): TableReader<K, V>;
  /** Requests old values in updates. Returns false if that requires a new store and `force` is not set. */
  sendOldValues(force: boolean): boolean;
}

/**
 * Operators that also receive the updates of a table read its `forwarded` rows, which exclude cached updates. With the
 * `newest` rows they would count a row twice, or keep a result whose rows were both deleted before a flush.
 */
export type TableView = 'newest' | 'forwarded';

/** Reads rows of a table. */
export interface TableReader<K, V> {
  /** The stores that the reading processor must be declared with. */
  stores(): readonly StoreDefinition[];
  /** `asOf` applies only to a versioned table. */
  open(context: ProcessorContext, view: TableView): (key: K, asOf?: number) => Row<V> | undefined;
}

export type TableWriter<K, V> = (record: StreamRecord<K, Change<V>>) => void;

/** A table with its own store. A source table without readers is not materialized. */
export class StoredTable<K, V, Store extends TableStore<K, V> = TableStore<K, V>>
  implements Table<K, V>, TableReader<K, V>
{
  isStored: boolean;
  sendsOldValues = false;
  readonly #define: () => StoreDefinition<string, Store>;
  #definition: StoreDefinition<string, Store> | undefined;
  #operators = 0;

  /** `define` is called when the topology is built, and only if the store is needed. */
  constructor(define: () => StoreDefinition<string, Store>, isStored: boolean) {
    this.#define = define;
    this.isStored = isStored;
  }

  reader(): TableReader<K, V> {
    this.isStored = true;
    return this;
  }

  stores(): readonly StoreDefinition[] {
    return this.isStored ? [this.#store] : [];
  }

  open(context: ProcessorContext, view: TableView): (key: K, asOf?: number) => Row<V> | undefined {
    const store = context.store(this.#store);
    if (view === 'forwarded' && store instanceof LoggedStore) return (key) => store.forwardedRow(key);
    return store instanceof LoggedVersionedStore ? (key, asOf) => store.row(key, asOf) : (key) => store.row(key);
  }

  /** Opens the store for the table's own processor. */
  openStore(context: ProcessorContext): Store | undefined {
    return this.isStored ? context.store(this.#store) : undefined;
  }

  /**
   * Returns the function with which the table's own processor stores and forwards an update. With a record cache, the
   * update is merged with later updates of its key and forwarded at the next flush.
   */
  writer(context: ProcessorContext<K, Change<V>>): TableWriter<K, V> {
    const store = this.openStore(context);
    const wantsOldValues = this.sendsOldValues;
    const { forward } = context;
    if (store instanceof LoggedStore && store.listen({ wantsOldValues, forward }))
      return ({ key, value, timestamp }) => store.put(key, value.newValue, timestamp);
    if (store instanceof LoggedVersionedStore)
      return (record) => {
        const { newValue, oldValue } = record.value;
        const validTo = store.put(record.key, newValue, record.timestamp);
        if (validTo === undefined) return context.drop();
        forward(
          withValue(record, {
            newValue,
            oldValue: wantsOldValues ? oldValue : null,
            isLatest: validTo === latestVersion,
          }),
        );
      };
    return (record) => {
      const { newValue, oldValue } = record.value;
      store?.put(record.key, newValue, record.timestamp);
      forward(withValue(record, { newValue, oldValue: wantsOldValues ? oldValue : null }));
    };
  }

  /** Numbers the operators that write to the table, starting at 0. A cogroup has several. */
  nextOperator(): number {
    return this.#operators++;
  }

  get hasSeveralOperators(): boolean {
    return this.#operators > 1;
  }

  get name(): string {
    return this.#store.name;
  }

  sendOldValues(force: boolean): boolean {
    if (!this.isStored && !force) return false;
    this.isStored = true;
    this.sendsOldValues = true;
    return true;
  }

  get #store(): StoreDefinition<string, Store> {
    if (this.#definition === undefined) {
      const definition = this.#define();
      this.#definition = { ...definition, isCached: definition.isCached ?? true };
    }
    return this.#definition;
  }
}

/** Turns the records of a topic into the rows of a table. Unless it is versioned, the last record of a key wins. */
export function tableSource<K, V>(table: StoredTable<K, V>): ProcessorSupplier<K | null, V | null, K, Change<V>> {
  return (context) => {
    const store = table.openStore(context);
    const write = table.writer(context);
    return {
      process: ({ key, value, timestamp, headers }) => {
        if (key === null) return context.drop();
        const oldValue = table.sendsOldValues ? (store?.get(key) ?? null) : null;
        write({ key, value: { newValue: value, oldValue }, timestamp, headers });
      },
    };
  };
}
