// Operators that create a table from a stream or from other tables.

import { TopologyError } from '../errors.ts';
import { DerivedTable, toStream } from '../operators/derived-table.ts';
import { JoinedTable, type Joiner } from '../operators/joins.ts';
import type { KeyValue } from '../operators/stateless.ts';
import { tableSource } from '../operators/table.ts';
import { checked } from '../option-checks.ts';
import { type ForeignKeyJoined, joinedByForeignKey } from './foreign-key-joins.ts';
import { isMaterialized, isVersioned, storedTable } from './materialization.ts';
import type { Operator } from './operator.ts';
import { follow, withSerdes } from './operators.ts';
import * as optionNames from './option-names.ts';
import type { Named, Stored } from './options.ts';
import type { KnownSerdes, StreamOrigin, TableOrigin } from './origins.ts';
import { repartition } from './repartitioning.ts';
import type { OuterSides } from './stream-joins.ts';
import { joinWindowings } from './windowing.ts';

/** Creates a table of the latest value of each key in a stream. */
export function tableOf<K, V>(
  origin: StreamOrigin<K, V>,
  options: Stored<K, V>,
): TableOrigin<NonNullable<K>, NonNullable<V>> {
  const { graph, operator: parent, isRekeyed, key, value } = withSerdes(origin, options);
  const serdes = { key, value } as KnownSerdes<NonNullable<K>, NonNullable<V>>;
  const name = graph.nameOf('KSTREAM-TOTABLE-', options.name);
  const store = graph.storeNameOf('KSTREAM-TOTABLE-', options.store);
  const table = storedTable(store, serdes, options, options.store !== undefined);
  const partitioned = isRekeyed ? repartition(graph, { topic: name, ...serdes }) : parent;
  if (isRekeyed) graph.add(partitioned, parent);
  const operator = follow({ ...origin, operator: partitioned }, name, tableSource(table), {
    stores: () => table.stores(),
  });
  return { graph, operator, ...serdes, table, isVersioned: isVersioned(options) };
}

/** The changes of a table as a stream. */
export function changesOf<K, V>(origin: TableOrigin<K, V>, { name }: Named): StreamOrigin<K, V | null> {
  const { graph, key, value } = origin;
  const operator = follow(origin, graph.nameOf('KTABLE-TOSTREAM-', name), toStream<K, V>());
  return { graph, operator, key, value, isRekeyed: false };
}

/** Creates a table whose rows are computed from the rows of `origin`. A null result means that there is no row. */
export function derive<K, V, R>(
  origin: TableOrigin<K, V>,
  kind: 'FILTER' | 'MAPVALUES',
  compute: (row: KeyValue<K, V>) => R | null,
  options: Stored<K, R>,
): TableOrigin<K, R> {
  const { graph, table: parent } = origin;
  if (isMaterialized(options)) graph.storeNameOf('', options.store);
  const name = graph.nameOf(`KTABLE-${kind}-`, options.name);
  const isFilter = kind === 'FILTER';
  const value = options.value ?? (isFilter ? origin.value : undefined);
  const serdes = { key: options.key ?? origin.key, value } as KnownSerdes<K, R>;
  const stored = options.store === undefined ? undefined : storedTable(options.store, serdes, options);
  // Downstream of a versioned table, every tombstone is a version, so a filter forwards all tombstones.
  const table = new DerivedTable(parent, { compute, isFilter: isFilter && !origin.isVersioned, stored });
  const operator = follow(origin, name, table.processor(), { stores: () => stored?.stores() ?? [] });
  const windowing = isFilter ? origin.windowing && { ...origin.windowing, isDirect: false } : origin.windowing;
  const hasVersions = isVersioned(options) || (stored === undefined && origin.isVersioned);
  return { graph, operator, ...serdes, table, windowing, isVersioned: hasVersions };
}

/** Joins tables by their keys, or by the option `foreignKey`. */
export function joinTables<K, L, R, Result>(
  left: TableOrigin<K, L>,
  right: TableOrigin<K, R>,
  joiner: Joiner<K, L | null, R | null, Result>,
  outer: OuterSides,
  options: Stored<K, Result> | ForeignKeyJoined<K, L, K, Result>,
): TableOrigin<K, Result> {
  if (right?.table === undefined) throw new TopologyError('a table can only be joined with a KTable');
  if (typeof options === 'function')
    throw new TopologyError('a foreign key is an option of the join: join(other, joiner, { foreignKey })');
  const owner = { none: 'join', left: 'leftJoin', both: 'outerJoin' }[outer];
  checked(owner, options, [
    ...optionNames.stored,
    'foreignKey',
    ...('foreignKey' in options ? ['otherPartitioner'] : []),
  ]);
  if ('foreignKey' in options) {
    if (outer === 'both') throw new TopologyError('foreign-key outer joins are not supported: use join or leftJoin');
    return joinedByForeignKey(left, right, joiner, outer === 'left', options);
  }
  const required = { left: outer !== 'both', right: outer === 'none' };
  const { graph } = left;
  const serdes = { key: options.key ?? left.key, value: options.value } as KnownSerdes<K, Result>;
  const store = isMaterialized(options) ? graph.storeNameOf('KTABLE-MERGE-', options.store) : undefined;
  const stored = store === undefined ? undefined : storedTable(store, serdes, options);
  const table = new JoinedTable({ left: left.table, right: right.table, required, joiner, stored });
  const merger = graph.nameOf('KTABLE-MERGE-', options.name);
  const ofLeft = graph.nameOf('KTABLE-JOINTHIS-', options.name, '-join-this');
  const ofRight = graph.nameOf('KTABLE-JOINOTHER-', options.name, '-join-other');
  const operator: Operator = {
    name: merger,
    addTo: (topology) => {
      topology
        .addProcessor(ofLeft, { parents: [left.operator.name], stores: table.storesOf('left') }, table.leftProcessor())
        .addProcessor(
          ofRight,
          { parents: [right.operator.name], stores: table.storesOf('right') },
          table.rightProcessor(),
        )
        .addProcessor(merger, { parents: [ofLeft, ofRight], stores: stored?.stores() ?? [] }, table.merger());
    },
  };
  graph.add(operator, left.operator, right.operator);
  graph.copartition(left.operator, right.operator);
  const windowing = joinWindowings(left.windowing, right.windowing);
  return { graph, operator, ...serdes, table, windowing, isVersioned: isVersioned(options) };
}
