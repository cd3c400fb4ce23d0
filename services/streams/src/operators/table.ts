import { type Change, type Lineage, type StreamRecord, sharedLineage, withValue } from '../record.ts';
import type { TableStore } from '../stores/key-value-store.ts';
import type { FlushListener } from '../stores/logged-rows.ts';
import { LoggedStore } from '../stores/logged-store.ts';
import type { Row } from '../stores/rows.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { LoggedVersionedStore, latestVersion } from '../stores/versioned-store.ts';
import type { ProcessorContext, ProcessorSupplier } from '../topology/processor.ts';
import { because } from './drop-reasons.ts';
import { type Moment, rowAt } from './lineage.ts';

/** The interface through which other operators use a table. */
export interface Table<K, V> {
  /** Returns a reader of the rows, and materializes the table if necessary. */
  reader(): TableReader<K, V>;
  /** Requests old values in updates. Returns false if that requires a new store and `force` is not set. */
  sendOldValues(force: boolean): boolean;
  /** See `sourcesOf`. */
  sources(): readonly Traceable[];
}

/** Returns the tables with their own state whose updates reach these tables without passing through a topic. */
export function sourcesOf(...tables: readonly (Pick<Table<never, never>, 'sources'> | undefined)[]): Traceable[] {
  return [...new Set(tables.flatMap((table) => table?.sources() ?? []))];
}

/** A table that can add itself to the lineage of its updates. */
export interface Traceable {
  isTraced: boolean;
}

/** Returns the row of a key. `asOf` applies only to a versioned table. */
export type ReadRow<K, V> = (key: K, asOf?: number, moment?: Moment) => Row<V> | undefined;

/**
 * Operators that also receive the updates of a table read its `forwarded` rows, which exclude cached updates. With the
 * `newest` rows they would count a row twice, or keep a result whose rows were both deleted before a flush.
 */
export type TableView = 'newest' | 'forwarded';

/** Reads rows of a table. */
export interface TableReader<K, V> {
  /** The stores that the reading processor must be declared with. */
  stores(): readonly StoreDefinition[];
  open(context: ProcessorContext, view: TableView): ReadRow<K, V>;
}

export type TableWriter<K, V> = (record: StreamRecord<K, Change<V>>) => void;

/** A table with its own store. A source table without readers is not materialized. */
export class StoredTable<K, V, Store extends TableStore<K, V> = TableStore<K, V>>
  implements Table<K, V>, TableReader<K, V>
{
  isStored: boolean;
  sendsOldValues = false;
  isTraced = false;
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

  sources(): readonly Traceable[] {
    return [this];
  }

  open(context: ProcessorContext, view: TableView): ReadRow<K, V> {
    const read = this.#open(context, view);
    return this.isTraced ? (key, asOf, moment) => rowAt(this, moment, () => read(key, asOf)) : read;
  }

  /** Returns the lineage of an update of this table. */
  trace(parent: Lineage | undefined, before: V | null, after: V | null, timestamp: number): Lineage | undefined {
    return this.isTraced ? sharedLineage({ table: this, before, after, timestamp, parent }) : parent;
  }

  /** Returns the old value for an update. An aggregator may modify its argument, so an object is obtained again. */
  preserved<T>(value: T, again: () => T): T {
    return this.sendsOldValues && typeof value === 'object' && value !== null ? again() : value;
  }

  #open(context: ProcessorContext, view: TableView): ReadRow<K, V> {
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
   * update is merged with later updates of its key and forwarded at the next flush. If that would change a result,
   * the cache merges only the records of the changelog.
   */
  writer(context: ProcessorContext<K, Change<V>>): TableWriter<K, V> {
    const store = this.openStore(context);
    const wantsOldValues = this.sendsOldValues;
    const forward = (record: StreamRecord<K, Change<V>>, before: V | null, isLatest?: boolean): void => {
      const { newValue, oldValue } = record.value;
      const lineage = this.trace(record.value.lineage, before, newValue, record.timestamp);
      context.forward(withValue(record, { newValue, oldValue: wantsOldValues ? oldValue : null, isLatest, lineage }));
    };
    const listener: FlushListener<K, V> = {
      wantsOldValues: wantsOldValues || this.isTraced,
      forward: this.isTraced ? (record) => forward(record, record.value.oldValue) : context.forward,
    };
    if (store instanceof LoggedStore && context.mayMergeUpdates?.() && store.listen(listener))
      return ({ key, value, timestamp }) => store.put(key, value.newValue, timestamp);
    return (record) => {
      const { key, value, timestamp } = record;
      const before = this.isTraced ? (store?.get(key) ?? null) : null;
      if (store instanceof LoggedVersionedStore) {
        const validTo = store.put(key, value.newValue, timestamp);
        if (validTo === undefined) context.drop(because.expiredVersion);
        else forward(record, before, validTo === latestVersion);
        return;
      }
      store?.put(key, value.newValue, timestamp);
      forward(record, before);
    };
  }

  /** Numbers the operators that write to the table, starting at 0. A cogroup has several. */
  nextOperator(): number {
    return this.#operators++;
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
        if (key === null) return context.drop(because.nullKey);
        const oldValue = table.sendsOldValues ? (store?.get(key) ?? null) : null;
        write({ key, value: { newValue: value, oldValue }, timestamp, headers });
      },
    };
  };
}
