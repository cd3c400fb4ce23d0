// Aggregates of streams. `windowed.ts` has the layouts for windows and sessions.
import { type Serde, serdes } from '@naru/client';
import { type Aggregation, type Aggregator, aggregateStream } from '../operators/aggregate.ts';
import { passThrough } from '../operators/stateless.ts';
import type { Table } from '../operators/table.ts';
import type { Change, StreamRecord } from '../record.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { withRole } from '../topology/merged-updates.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { isMaterialized, isVersioned, storedTable } from './materialization.ts';
import type { Operator } from './operator.ts';
import { follow } from './operators.ts';
import type { Stored, StoredWindows } from './options.ts';
import type { GroupOrigin, KnownSerdes, StreamOrigin, TableOrigin } from './origins.ts';
import { repartition } from './repartitioning.ts';
import type { Windowing } from './windowing.ts';

/** Combines two values into one. Returning null deletes the row. */
export type Reducer<V> = (aggregate: NonNullable<V>, value: NonNullable<V>) => NonNullable<V> | null;

/** Defines how sessions are merged. */
export interface SessionMerger<A> {
  /** Merges the aggregates of two sessions that a record has connected. */
  readonly merge: (left: A, right: A) => A;
}

/** The functions that aggregate the records of sessions. */
export interface SessionAggregators<A, R> extends SessionMerger<A> {
  readonly add: Aggregator<A, R>;
}

/** The records of a stream that are aggregated by key. */
export type StreamGroup<K, V> = GroupOrigin<K, V> & StreamOrigin<K, V>;

/** Defines how records are aggregated. Only sessions need `merge`. */
export interface RecordAggregation<K, A> extends Aggregation<A, StreamRecord<K, unknown>> {
  readonly merge?: ((left: A | null, right: A) => A | null) | undefined;
}

/** The result table of an aggregation, and the processor that computes it. */
export interface AggregateTable<K, Key, A> {
  readonly table: Table<Key, A> & { stores(): readonly StoreDefinition[] };
  readonly processor: (aggregation: RecordAggregation<K, A>) => ProcessorSupplier<K, unknown, Key, Change<A>>;
  /** Serde of the table's keys. */
  readonly key: Serde<Key> | undefined;
  /** @internal */
  readonly windowing?: Windowing;
}

/** Creates a table with a row for each key, window or session. */
export type Layout<K, Key> = <A>(
  store: string,
  serdes: KnownSerdes<K, A>,
  options: Stored<K, A> & StoredWindows<K, A>,
) => AggregateTable<K, Key, A>;

/** A group with the layout of its aggregates. */
export interface Grouping<K, V, Key> {
  readonly group: StreamGroup<K, V>;
  readonly layout: Layout<K, Key>;
}

/** The layout without windows. */
export function byKey<K, A>(store: string, known: KnownSerdes<K, A>, options: Stored<K, A>): AggregateTable<K, K, A> {
  const table = storedTable(store, known, options);
  return { table, processor: (aggregation) => aggregateStream(table, aggregation), key: known.key };
}

export function counted<K, V, Key>(
  grouping: Grouping<K, V, Key>,
  options: Stored<K, bigint>,
): TableOrigin<Key, bigint> {
  // Java consumes an additional index if there are options but no store name. It does not for sliding windows, but the
  // names of existing applications depend on this index.
  if (isMaterialized(options)) grouping.group.graph.storeNameOf('', options.store);
  const counting = { initial: () => 0n, add: (count: bigint) => count + 1n, merge: (a: bigint, b: bigint) => a + b };
  return aggregated(grouping, counting, { ...options, value: options.value ?? serdes.long() });
}

/** Reduces the values of records. The first value is the initial result. */
export function reduced<K, V, Key>(
  grouping: Grouping<K, V, Key>,
  reducer: Reducer<V>,
  options: Stored<K, NonNullable<V>>,
): TableOrigin<Key, NonNullable<V>> {
  type A = NonNullable<V>;
  const merge = (left: A | null, right: A): A | null => (left === null ? right : reducer(left, right));
  const add = (aggregate: A | null, { value }: StreamRecord<K, A>): A | null => merge(aggregate, value);
  const stored = { ...options, value: options.value ?? grouping.group.value } as Stored<K, A>;
  return aggregated(grouping, { initial: () => null, add, merge }, stored, 'REDUCE');
}

/** The application's functions. The public classes have already checked their record type. */
interface Aggregators<A> {
  readonly initial: () => A | null;
  readonly add: Aggregator<A, never>;
  readonly merge?: Aggregator<A, A> | undefined;
}

/** Aggregates the records of a group in a table. */
export function aggregated<K, V, Key, A>(
  { group, layout }: Grouping<K, V, Key>,
  aggregators: Aggregators<A>,
  options: Stored<K, A>,
  kind: 'AGGREGATE' | 'REDUCE' = 'AGGREGATE',
): TableOrigin<Key, A> {
  const { graph } = group;
  const known = { key: options.key ?? group.key, value: options.value } as KnownSerdes<K, A>;
  const store = graph.storeNameOf(`KSTREAM-${kind}-`, options.store);
  const name = graph.nameOf(`KSTREAM-${kind}-`, options.name);
  const { table, processor, key, windowing } = layout(store, known, options);
  const partitioned = { ...group, operator: partitionedByKey(group, store) };
  const supplier = withRole(windowing && 'follows-time', processor(aggregators as RecordAggregation<K, A>));
  const operator = follow(partitioned, name, supplier, { stores: () => table.stores() });
  return { graph, operator, key, value: known.value, table, windowing, isVersioned: isVersioned(options) };
}

/** One of the streams that are aggregated together. */
export interface Cogrouped<K, A> {
  readonly group: StreamGroup<K, unknown>;
  readonly add: Aggregator<A, never>;
}

/** Several groups with the layout of their aggregate. */
export interface Cogrouping<K, A, Key> extends Pick<Aggregators<A>, 'merge'> {
  readonly members: readonly Cogrouped<K, A>[];
  readonly layout: Layout<K, Key>;
}

/** Aggregates the records of several groups in one table. */
export function aggregatedTogether<K, A, Key>(
  { members, layout, merge }: Cogrouping<K, A, Key>,
  initial: () => A,
  options: Stored<K, A>,
): TableOrigin<Key, A> {
  const { group: first } = members[0] as Cogrouped<K, A>;
  const { graph } = first;
  const known = { key: options.key ?? first.key, value: options.value } as KnownSerdes<K, A>;
  const store = graph.storeNameOf('COGROUPKSTREAM-AGGREGATE-', options.store);
  const { table, processor, key, windowing } = layout(store, known, options);
  // The first unnamed repartition topic has the name of the store, as in Java, which cannot build a second one.
  const firstUnnamed = members.findIndex(({ group }) => group.isRekeyed && group.name === undefined);
  const parents = members.map(({ group }, i) => ({
    ...group,
    operator: partitionedByKey(group, i === firstUnnamed ? store : `${store}-${i}`),
  }));
  const aggregates = members.map(({ add }, i) => {
    const name = graph.nameOf('COGROUPKSTREAM-AGGREGATE-', options.name, `-cogroup-agg-${i}`);
    const supplier = processor({ initial, add, merge } as RecordAggregation<K, A>);
    return follow(parents[i]!, name, withRole(windowing && 'interleaves', supplier), { stores: () => table.stores() });
  });
  const merger = graph.nameOf('COGROUPKSTREAM-MERGE-', options.name, '-cogroup-merge');
  const operator: Operator = {
    name: merger,
    addTo: (topology, names) => topology.addProcessor(merger, { parents: names }, passThrough),
  };
  graph.add(operator, ...aggregates);
  if (aggregates.length > 1) graph.copartition(operator);
  const merged = windowing && { ...windowing, isDirect: members.length === 1 };
  return { graph, operator, key, value: known.value, table, windowing: merged, isVersioned: isVersioned(options) };
}

/** Returns the operator after which records with the same key are in the same partition. */
function partitionedByKey<K, V>(group: StreamGroup<K, V>, store: string): Operator {
  const { graph, operator, isRekeyed, key, value, name } = group;
  if (!isRekeyed) return operator;
  const added = repartition(graph, { topic: name ?? store, key, value });
  if (group.repartition === undefined || name === undefined) group.repartition = added;
  graph.add(group.repartition, operator);
  return group.repartition;
}
