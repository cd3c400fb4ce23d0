import { type Change, type StreamRecord, withValue } from '../record.ts';
import type { TableStore } from '../stores/key-value-store.ts';
import { LoggedStore } from '../stores/logged-store.ts';
import type { Row } from '../stores/rows.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { LoggedVersionedStore, latestVersion } from '../stores/versioned-store.ts';
import type { ProcessorContext, ProcessorSupplier } from '../topology/processor.ts';

/** How other operators use a table. */
export interface Table<K, V> {
  /** For operators that read rows. A table that has no store yet gets one. */
  reader(): TableReader<K, V>;
  /** Asks for old values in changes. Returns false if that would take a store which only `force` creates. */
  sendOldValues(force: boolean): boolean;
}

/**
 * Operators that also get the changes of a table read its `forwarded` rows, without the updates in its cache. With the
 * `newest` ones they would count a row twice, or keep a result whose rows were both deleted before a flush.
 */
export type TableView = 'newest' | 'forwarded';

/** Reads rows of a table. */
export interface TableReader<K, V> {
  /** The stores that the reading processor must be declared with. */
  stores(): readonly StoreDefinition[];
  /** Only a versioned table heeds `asOf`. */
  open(context: ProcessorContext, view: TableView): (key: K, asOf?: number) => Row<V> | undefined;
}

export type TableWriter<K, V> = (record: StreamRecord<K, Change<V>>) => void;

/** A table with a store of its own; a source without readers does without. */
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

  /** The store for the table's own processor. */
  openStore(context: ProcessorContext): Store | undefined {
    return this.isStored ? context.store(this.#store) : undefined;
  }

  /**
   * For the table's own processor: a function that stores a change and forwards it. With a record cache it is forwarded
   * at the next flush, merged with later changes of its key.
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

  /** Numbers the operators that write the table, from 0: a cogroup has several. */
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

/** Makes the records of a topic the rows of a table. Unless it is versioned, the last record of a key wins. */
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
