import { type Aggregation, type Aggregator, aggregateTable } from '../operators/aggregate.ts';
import { DerivedTable } from '../operators/derived-table.ts';
import { JoinedTable, type Joiner, joinWithTable, type RequiredSides } from '../operators/joins.ts';
import type { KeyValue } from '../operators/stateless.ts';
import { changeSerde } from '../serialization/change-serde.ts';
import type { Operator } from './graph.ts';
import { completeSerdes, follow, isMaterialized, repartition, storedTable } from './operators.ts';
import type { Stored } from './options.ts';
import type { GroupOrigin, KnownSerdes, StreamOrigin, TableOrigin } from './origins.ts';

/** A table whose rows are computed from those of `origin`; null: there is no row. */
export function derive<K, V, R>(
  origin: TableOrigin<K, V>,
  kind: 'FILTER' | 'MAPVALUES',
  compute: (row: KeyValue<K, V>) => R | null,
  options: Stored<K, R>,
): TableOrigin<K, R> {
  const { graph, table: parent, finalAfter } = origin;
  if (isMaterialized(options)) graph.storeNameOf('', options.store);
  const name = graph.nameOf(`KTABLE-${kind}-`, options.name);
  const isFilter = kind === 'FILTER';
  const value = options.value ?? (isFilter ? origin.value : undefined);
  const serdes = { key: options.key ?? origin.key, value } as KnownSerdes<K, R>;
  const stored = options.store === undefined ? undefined : storedTable(options.store, serdes);
  const table = new DerivedTable(parent, { compute, isFilter, stored });
  const operator = follow(origin, name, table.processor(), { stores: () => stored?.stores() ?? [] });
  return { graph, operator, ...serdes, table, finalAfter };
}

/** Joins the records of a stream with the rows of a table. */
export function joinedWithTable<K, L, R, Result>(
  stream: StreamOrigin<K, L>,
  { table, operator: rows }: TableOrigin<NonNullable<K>, R>,
  joiner: Joiner<K | null, L, R | null, Result>,
  isLeft: boolean,
  name: string | undefined,
): StreamOrigin<K, Result> {
  const { graph, isRekeyed, operator: parent, key } = stream;
  const partitioned = isRekeyed ? repartition(graph, { ...stream, topic: name ?? parent.name }) : parent;
  if (isRekeyed) graph.add(partitioned, parent);
  graph.copartition(partitioned, rows);
  const reader = table.reader();
  const options = { stores: () => reader.stores(), joinsNullKeys: isLeft };
  const joined = graph.nameOf(isLeft ? 'KSTREAM-LEFTJOIN-' : 'KSTREAM-JOIN-', name);
  const operator = follow({ ...stream, operator: partitioned }, joined, joinWithTable(reader, joiner, isLeft), options);
  return { graph, operator, key, value: undefined, isRekeyed: false };
}

/** Joins tables of the same key. */
export function joinTables<K, L, R, Result>(
  left: TableOrigin<K, L>,
  right: TableOrigin<K, R>,
  { joiner, required }: { readonly joiner: Joiner<K, L | null, R | null, Result>; readonly required: RequiredSides },
  options: Stored<K, Result>,
): TableOrigin<K, Result> {
  const { graph } = left;
  const serdes = { key: options.key ?? left.key, value: options.value } as KnownSerdes<K, Result>;
  const store = isMaterialized(options) ? graph.storeNameOf('KTABLE-MERGE-', options.store) : undefined;
  const stored = store === undefined ? undefined : storedTable(store, serdes);
  const table = new JoinedTable({ left: left.table, right: right.table, required, joiner, stored });
  const merger = graph.nameOf('KTABLE-MERGE-', options.name);
  const ofLeft = graph.nameOf('KTABLE-JOINTHIS-', options.name, '-join-this');
  const ofRight = graph.nameOf('KTABLE-JOINOTHER-', options.name, '-join-other');
  const operator: Operator = {
    name: merger,
    addTo: (topology) => {
      const { leftReader, rightReader } = table;
      topology
        .addProcessor(ofLeft, { parents: [left.operator.name], stores: rightReader.stores() }, table.leftProcessor())
        .addProcessor(ofRight, { parents: [right.operator.name], stores: leftReader.stores() }, table.rightProcessor())
        .addProcessor(merger, { parents: [ofLeft, ofRight], stores: stored?.stores() ?? [] }, table.merger());
    },
  };
  graph.add(operator, left.operator, right.operator);
  graph.copartition(left.operator, right.operator);
  const isWindowed = left.finalAfter !== undefined && right.finalAfter !== undefined;
  const finalAfter = isWindowed ? Math.max(left.finalAfter, right.finalAfter) : undefined;
  return { graph, operator, ...serdes, table, finalAfter };
}

/** Aggregates the rows of a table by new keys. Their changes travel through a repartition topic. */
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
  const table = storedTable(store, serdes);
  const partitioned = { ...group, operator: group.repartition };
  const operator = follow(partitioned, name, aggregateTable(table, aggregation), { stores: () => table.stores() });
  return { graph, operator, ...serdes, table };
}
