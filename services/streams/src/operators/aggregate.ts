import type { Change, StreamRecord } from '../record.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import { nullPart } from './drop-reasons.ts';
import type { StoredTable } from './table.ts';

/** Adds a record or row to an aggregate, and returns the new aggregate. Returning null deletes the aggregate. */
export type Aggregator<A, R> = (aggregate: A, record: R) => A | null;

/** Defines how records or rows are aggregated. Without an initial value, the first value is the initial aggregate. */
export interface Aggregation<A, R> {
  readonly initial: () => A | null;
  readonly add: Aggregator<A | null, R>;
}

/** Aggregates the records of a stream by key. */
export function aggregateStream<K, V, A>(
  table: StoredTable<K, A>,
  { initial, add }: Aggregation<A, StreamRecord<K, NonNullable<V>>>,
): ProcessorSupplier<K | null, V | null, K, Change<A>> {
  return (context) => {
    const store = table.openStore(context)!;
    const write = table.writer(context);
    return {
      process: (record) => {
        const { key, headers } = record;
        if (key === null || record.value === null) return context.drop(nullPart(record));
        const row = store.row(key);
        const aggregate = row === undefined ? resultOf(initial()) : row.value;
        const oldValue = row === undefined ? null : table.preserved(aggregate, () => store.get(key) as A);
        const newValue = resultOf(add(aggregate, record as StreamRecord<K, NonNullable<V>>));
        const timestamp = Math.max(record.timestamp, row?.timestamp ?? 0);
        write({ key, value: { newValue, oldValue }, timestamp, headers });
      },
    };
  };
}

/** Aggregates the rows of a table by a new key. The old row is subtracted before the new row is added. */
export function aggregateTable<K, V, A>(
  table: StoredTable<K, A>,
  { initial, add, subtract }: Aggregation<A, V> & { readonly subtract: Aggregator<A, V> },
): ProcessorSupplier<K, Change<V>, K, Change<A>> {
  return (context) => {
    const store = table.openStore(context)!;
    const write = table.writer(context);
    return {
      process: ({ key, value: { newValue: added, oldValue: removed }, timestamp: time, headers }) => {
        const row = store.row(key);
        let newValue: A | null = row === undefined ? null : row.value;
        const oldValue = table.preserved(newValue, () => store.get(key) as A);
        if (removed !== null && newValue !== null) newValue = resultOf(subtract(newValue, removed));
        if (added !== null) newValue = resultOf(add(newValue ?? resultOf(initial()), added));
        const timestamp = Math.max(time, row?.timestamp ?? 0);
        write({ key, value: { newValue, oldValue }, timestamp, headers });
      },
    };
  };
}
