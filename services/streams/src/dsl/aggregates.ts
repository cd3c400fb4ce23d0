import { type Serde, serdes } from '@naru/client';
import { type Aggregation, type Aggregator, aggregateStream } from '../operators/aggregate.ts';
import { passThrough } from '../operators/stateless.ts';
import type { Table } from '../operators/table.ts';
import type { Change, StreamRecord } from '../record.ts';
import type { StoreDefinition } from '../state/store-definition.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import type { Operator } from './graph.ts';
import { follow, isMaterialized, repartition, storedTable } from './operators.ts';
import type { Stored } from './options.ts';
import type { GroupOrigin, KnownSerdes, StreamOrigin, TableOrigin } from './origins.ts';

/** The records of a stream that are aggregated by key. */
export type StreamGroup<K, V> = GroupOrigin<K, V> & StreamOrigin<K, V>;

/** The table of an aggregate, and what computes it. */
export interface AggregateTable<K, V, Key, A> {
  readonly table: Table<Key, A> & { stores(): readonly StoreDefinition[] };
  readonly processor: ProcessorSupplier<K, V, Key, Change<A>>;
  /** Serde of the table's keys. */
  readonly key: Serde<Key> | undefined;
  /** So long after their end the results of windows are final. */
  readonly finalAfter?: number;
}

/** Aggregates the records of a group in a table. `tableOf` makes it for the name of its store. */
export function aggregateRecords<K, V, Key, A>(
  group: StreamGroup<K, V>,
  kind: 'AGGREGATE' | 'REDUCE',
  options: Stored<K, A>,
  tableOf: (store: string, serdes: KnownSerdes<K, A>) => AggregateTable<K, V, Key, A>,
): TableOrigin<Key, A> {
  const { graph } = group;
  const known = { key: options.key ?? group.key, value: options.value } as KnownSerdes<K, A>;
  const store = graph.storeNameOf(`KSTREAM-${kind}-`, options.store);
  const name = graph.nameOf(`KSTREAM-${kind}-`, options.name);
  const { table, processor, key, finalAfter } = tableOf(store, known);
  const partitioned = { ...group, operator: partitionedByKey(group, store) };
  const operator = follow(partitioned, name, processor, { stores: () => table.stores() });
  return { graph, operator, key, value: known.value, table, finalAfter };
}

/** Counts records. */
export const counting = { initial: () => 0n, add: (count: bigint | null) => (count as bigint) + 1n };

/** Options of `count`. Java uses up a number more if there are any, but no name of the store. */
export function countOptions<K>(group: StreamGroup<K, unknown>, options: Stored<K, bigint>): Stored<K, bigint> {
  if (isMaterialized(options)) group.graph.storeNameOf('', options.store);
  return { ...options, value: options.value ?? serdes.long() };
}

/** Combines two values into one. Null deletes the row. */
export type Reducer<V> = (aggregate: NonNullable<V>, value: NonNullable<V>) => NonNullable<V> | null;

/** Combines the values of records; the first one is the first result. */
export function reducing<K, V>(reducer: Reducer<V>): Aggregation<NonNullable<V>, StreamRecord<K, V>> {
  return {
    initial: () => null,
    add: (aggregate, { value }) =>
      aggregate === null ? (value as NonNullable<V>) : reducer(aggregate, value as NonNullable<V>),
  };
}

/** Aggregates by key alone. */
export function byKey<K, V, A>(aggregation: Aggregation<A, StreamRecord<K, NonNullable<V>>>) {
  return (store: string, serdes: KnownSerdes<K, A>): AggregateTable<K, V, K, A> => {
    const table = storedTable(store, serdes);
    return { table, processor: aggregateStream(table, aggregation), key: serdes.key };
  };
}

/** One of the streams that are aggregated together. */
export interface Cogrouped<K, A> {
  readonly group: StreamGroup<K, unknown>;
  readonly add: Aggregator<A | null, StreamRecord<K, unknown>>;
}

/** Aggregates the records of several groups in one table. */
export function aggregateTogether<K, A>(
  members: readonly Cogrouped<K, A>[],
  initial: () => A,
  options: Stored<K, A>,
): TableOrigin<K, A> {
  const { graph, key } = (members[0] as Cogrouped<K, A>).group;
  const known = { key: options.key ?? key, value: options.value } as KnownSerdes<K, A>;
  const store = graph.storeNameOf('COGROUPKSTREAM-AGGREGATE-', options.store);
  const table = storedTable(store, known);
  const parents = members.map(({ group }) => ({ ...group, operator: partitionedByKey(group, store) }));
  const aggregates = members.map(({ add }, i) => {
    const name = graph.nameOf('COGROUPKSTREAM-AGGREGATE-', options.name, `-cogroup-agg-${i}`);
    return follow(parents[i]!, name, aggregateStream(table, { initial, add }), { stores: () => table.stores() });
  });
  const merger = graph.nameOf('COGROUPKSTREAM-MERGE-', options.name, '-cogroup-merge');
  const operator: Operator = {
    name: merger,
    addTo: (topology, names) => topology.addProcessor(merger, { parents: names }, passThrough),
  };
  graph.add(operator, ...aggregates);
  if (aggregates.length > 1) graph.copartition(...aggregates);
  return { graph, operator, ...known, table };
}

/** The operator after which the records with the same key are in the same partition. */
function partitionedByKey<K, V>(group: StreamGroup<K, V>, store: string): Operator {
  const { graph, operator, isRekeyed, key, value, name } = group;
  if (!isRekeyed) return operator;
  const added = repartition(graph, { topic: name ?? store, key, value });
  if (group.repartition === undefined || name === undefined) group.repartition = added;
  graph.add(group.repartition, operator);
  return group.repartition;
}
