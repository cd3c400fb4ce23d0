// Aggregates of the rows of a table.
import { serdes as builtIn } from '@naru/client';
import { type Aggregation, type Aggregator, aggregateTable } from '../operators/aggregate.ts';
import { regroup } from '../operators/derived-table.ts';
import type { KeyValue } from '../operators/stateless.ts';
import { changeSerde } from '../serialization/change-serde.ts';
import { isVersioned, storedTable } from './materialization.ts';
import { completeSerdes, follow } from './operators.ts';
import type { Named, Stored, TopicSerdes } from './options.ts';
import type { GroupOrigin, KnownSerdes, TableOrigin } from './origins.ts';

/** The functions that update an aggregate when the rows of a table change. */
export interface RowAggregators<A, V> {
  /** Adds the value of a new row, or the new value of an updated row. */
  readonly add: Aggregator<A, V>;
  /** Removes the value of a deleted row, or the old value of an updated row. */
  readonly subtract: Aggregator<A, V>;
}

export function regrouped<K, V, K2, V2>(
  origin: TableOrigin<K, V>,
  selector: (row: KeyValue<K, V>) => KeyValue<K2, V2>,
  { name, key, value }: Named & TopicSerdes<K2, V2>,
): GroupOrigin<NonNullable<K2>, NonNullable<V2>> {
  const { graph, table } = origin;
  const operator = follow(origin, graph.nameOf('KTABLE-SELECT-', name), regroup(selector, origin.isVersioned));
  table.sendOldValues(true);
  return { graph, operator, key, value, name } as GroupOrigin<NonNullable<K2>, NonNullable<V2>>;
}

export function countRows<K, V>(group: GroupOrigin<K, V>, options: Stored<K, bigint>): TableOrigin<K, bigint> {
  const counting = {
    initial: () => 0n,
    add: (count: bigint | null) => (count ?? 0n) + 1n,
    subtract: (count: bigint) => count - 1n,
  };
  return aggregateRows(group, 'AGGREGATE', counting, { ...options, value: options.value ?? builtIn.long() });
}

export function reduceRows<K, V>(
  group: GroupOrigin<K, V>,
  { add, subtract }: RowAggregators<V, V>,
  options: Stored<K, V>,
): TableOrigin<K, V> {
  const aggregation = {
    initial: () => null,
    add: (aggregate: V | null, value: V) => (aggregate === null ? value : add(aggregate, value)),
    subtract,
  };
  return aggregateRows(group, 'REDUCE', aggregation, { ...options, value: options.value ?? group.value } as Stored<
    K,
    V
  >);
}

/** Aggregates the rows of a table by new keys. The updates are sent through a repartition topic. */
export function aggregateRows<K, V, A>(
  group: GroupOrigin<K, V>,
  kind: 'AGGREGATE' | 'REDUCE',
  aggregation: Aggregation<A, V> & { readonly subtract: Aggregator<A, V> },
  options: Stored<K, A>,
): TableOrigin<K, A> {
  const { graph, key, value } = group;
  const serdes = { key: options.key ?? key, value: options.value } as KnownSerdes<K, A>;
  const store = graph.storeNameOf('KTABLE-AGGREGATE-', options.store);
  const sink = graph.nameOf('KSTREAM-SINK-', options.name, '-sink');
  const source = graph.nameOf('KSTREAM-SOURCE-', options.name, '-source');
  const name = graph.nameOf(`KTABLE-${kind}-`, options.name);
  const topic = `${group.name ?? store}-repartition`;
  if (group.repartition === undefined || group.name === undefined) {
    group.repartition = {
      name: source,
      addTo: (topology, parents) => {
        const rows = completeSerdes(`Topic ${topic}`, { key, value });
        const changes = { key: rows.key, value: changeSerde(rows.value) };
        topology
          .addInternalTopic(topic)
          .addSink(sink, { topic, parents, ...changes })
          .addSource(source, { topics: [topic], ...changes });
      },
    };
  }
  graph.add(group.repartition, group.operator);
  const table = storedTable(store, serdes, options);
  const partitioned = { ...group, operator: group.repartition };
  const operator = follow(partitioned, name, aggregateTable(table, aggregation), { stores: () => table.stores() });
  return { graph, operator, ...serdes, table, isVersioned: isVersioned(options) };
}
