import { isDeepStrictEqual } from 'node:util';
import { type Change, withValue } from '../record.ts';
import { withoutFunction } from '../topology/forks.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import { because } from './drop-reasons.ts';
import type { KeyValue } from './stateless.ts';
import { type StoredTable, sourcesOf, type Table, type TableReader, type Traceable } from './table.ts';

/** Defines how the rows of a table are computed from the rows of another table. */
export interface Derivation<K, V, R> {
  /** Returns null if there is no row. */
  readonly compute: (row: KeyValue<K, V>) => R | null;
  /** Drops an update if the row exists neither before nor after it, provided that no new store is needed to know. */
  readonly isFilter: boolean;
  /** Materializes the rows. If undefined, they are computed on each read. */
  readonly stored: StoredTable<K, R> | undefined;
}

/** A table whose rows are computed from the rows of another table. */
export class DerivedTable<K, V, R> implements Table<K, R> {
  readonly #parent: Table<K, V>;
  readonly #derivation: Derivation<K, V, R>;
  #sendsOldValues: boolean;

  constructor(parent: Table<K, V>, derivation: Derivation<K, V, R>) {
    this.#parent = parent;
    this.#derivation = derivation;
    this.#sendsOldValues = derivation.isFilter && parent.sendOldValues(false);
    if (this.#sendsOldValues) derivation.stored?.sendOldValues(true);
  }

  reader(): TableReader<K, R> {
    const { stored } = this.#derivation;
    if (stored !== undefined) return stored.reader();
    const parent = this.#parent.reader();
    return {
      stores: () => parent.stores(),
      open: (context, view) => {
        const read = parent.open(context, view);
        return (key, asOf, moment) => {
          const row = read(key, asOf, moment);
          const value = this.#valueOf(key, row?.value ?? null);
          return row === undefined || value === null ? undefined : { value, timestamp: row.timestamp };
        };
      },
    };
  }

  sources(): readonly Traceable[] {
    return sourcesOf(this.#parent, this.#derivation.stored);
  }

  sendOldValues(force: boolean): boolean {
    if ((this.#derivation.stored ?? this.#parent).sendOldValues(force)) this.#sendsOldValues = true;
    return this.#sendsOldValues;
  }

  processor(): ProcessorSupplier<K, Change<V>, K, Change<R>> {
    return (context) => {
      const { stored, isFilter } = this.#derivation;
      const store = stored?.openStore(context);
      const write = stored?.writer(context) ?? context.forward;
      const oldValueOf = (key: K, change: Change<V>): R | null =>
        store === undefined ? this.#valueOf(key, change.oldValue) : (store.get(key) ?? null);
      return {
        process: (record) => {
          const { key, value: change } = record;
          const newValue = this.#valueOf(key, change.newValue);
          const oldValue = this.#sendsOldValues ? oldValueOf(key, change) : null;
          if (isFilter && this.#sendsOldValues && newValue === null && oldValue === null) return;
          write(withValue(record, { newValue, oldValue, isLatest: change.isLatest, lineage: change.lineage }));
        },
      };
    };
  }

  #valueOf(key: K, value: V | null): R | null {
    return value === null ? null : resultOf(this.#derivation.compute({ key, value }));
  }
}

/** Forwards the new value of each updated row as a stream record. */
export function toStream<K, V>(): ProcessorSupplier<K, Change<V>, K, V | null> {
  return withoutFunction<ProcessorSupplier<K, Change<V>, K, V | null>>(({ forward }) => ({
    process: (record) => forward(withValue(record, record.value.newValue)),
  }));
}

/** Maps the rows of a table to new keys for aggregation. With `skipsOld`, only the latest versions are forwarded. */
export function regroup<K, V, K2, V2>(
  select: (row: KeyValue<K, V>) => KeyValue<K2 | null, V2 | null>,
  skipsOld = false,
): ProcessorSupplier<K, Change<V>, K2, Change<V2>> {
  return ({ forward, drop }) => ({
    process: ({ key, value: { newValue, oldValue, isLatest }, timestamp, headers }) => {
      if (skipsOld && isLatest === false) return drop(because.olderVersion);
      const selected = (value: V | null): KeyValue<K2, V2> | undefined => {
        const row = value === null ? undefined : resultOf(select({ key, value }));
        return row === undefined || row.key === null || row.value === null ? undefined : (row as KeyValue<K2, V2>);
      };
      const send = (to: K2, change: Change<V2>): void => forward({ key: to, value: change, timestamp, headers });
      const [added, removed] = [selected(newValue), selected(oldValue)];
      if (newValue !== null && added === undefined) drop(because.nullGroup);
      if (added !== undefined && removed !== undefined && isDeepStrictEqual(added.key, removed.key))
        return send(added.key, { newValue: added.value, oldValue: removed.value });
      if (removed !== undefined) send(removed.key, { newValue: null, oldValue: removed.value });
      if (added !== undefined) send(added.key, { newValue: added.value, oldValue: null });
    },
  });
}
