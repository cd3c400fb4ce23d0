// The operators that read topics.
import { type Serde, serdes } from '@naru/client';
import { TopologyError } from '../errors.ts';
import { tableSource } from '../operators/table.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { GlobalKTable } from './global-table.ts';
import type { Graph } from './graph.ts';
import { isVersioned, storedTable } from './materialization.ts';
import type { Operator } from './operator.ts';
import type { Consumed, Deserialized, StoreOptions } from './options.ts';
import type { StreamOrigin, TableOrigin } from './origins.ts';

/** Streams of the same topics share their source. */
export function sourceStream<K, V>(
  graph: Graph,
  topics: readonly string[] | RegExp,
  options: Consumed<K, V>,
): StreamOrigin<K, V> {
  const { timestamp, offsetReset } = options;
  const read = serdesOf(options);
  const name = graph.nameOf('KSTREAM-SOURCE-', options.name);
  const id = topics instanceof RegExp ? String(topics) : topics.toSorted().join(', ');
  const added: Operator = {
    name,
    addTo: (topology) => topology.addSource(name, { topics, ...read, timestamp, offsetReset }),
  };
  const source = graph.sources.get(id) ?? { operator: added, timestamp, offsetReset };
  if (source.timestamp !== timestamp || source.offsetReset !== offsetReset)
    throw new TopologyError(
      `${name} and ${source.operator.name} both read ${id}: give them the same 'timestamp' and 'offsetReset'`,
    );
  if (source.operator === added) graph.add(added);
  graph.sources.set(id, source);
  return { graph, operator: source.operator, ...read, isRekeyed: false };
}

export function sourceTable<K, V>(
  graph: Graph,
  topic: string,
  options: Consumed<K, V> & StoreOptions,
): TableOrigin<K, V> {
  const { timestamp, offsetReset, logging } = options;
  const read = serdesOf(options);
  const store = graph.storeNameOf(`${topic}-`, options.store);
  const table = storedTable(store, read, options, options.store !== undefined);
  const { source, name } = tableNames(graph, options.name);
  // The source topic lacks extracted timestamps, and compaction may have removed old versions from it.
  const canRestoreFromTopic = timestamp === undefined && !isVersioned(options) && typeof logging !== 'object';
  const operator: Operator = {
    name,
    addTo: (topology, _, { optimize }) => {
      topology
        .addSource(source, { topics: [topic], ...read, timestamp, offsetReset })
        .addProcessor(name, { parents: [source], stores: table.stores() }, tableSource(table));
      if (optimize && table.isStored && canRestoreFromTopic) topology.useSourceAsChangelog(store, topic);
    },
  };
  graph.add(operator);
  return { graph, operator, ...read, table, isVersioned: isVersioned(options) };
}

export function globalTable<K, V>(
  graph: Graph,
  topic: string,
  options: Deserialized<K, V> & StoreOptions,
): GlobalKTable<K, V> {
  if (options.historyRetention !== undefined)
    throw new TopologyError(`the global table of ${topic} cannot be versioned`);
  const store = graph.storeNameOf(`${topic}-`, options.store);
  const table = storedTable(store, serdesOf(options), { logging: false, caching: false });
  globalStore<K, V>(graph, table.stores()[0]!, { ...options, topic, isTable: true }, tableSource(table));
  return new GlobalKTable(store, table.reader());
}

export function globalStore<K, V>(
  graph: Graph,
  store: StoreDefinition,
  options: Deserialized<K, V> & { readonly topic: string; readonly isTable?: boolean },
  supplier: ProcessorSupplier<K, V, never, never>,
): void {
  const { topic, isTable } = options;
  const names = tableNames(graph, options.name);
  graph.add({
    name: names.name,
    addTo: (topology) => topology.addGlobalStore(store, { topic, isTable, ...names, ...serdesOf(options) }, supplier),
  });
}

function tableNames(graph: Graph, name: string | undefined): { readonly source: string; readonly name: string } {
  return { source: graph.nameOf('KSTREAM-SOURCE-', name, '-source'), name: graph.nameOf('KTABLE-SOURCE-', name) };
}

function serdesOf<K, V>({ key, value }: Deserialized<K, V>): { readonly key: Serde<K>; readonly value: Serde<V> } {
  return { key: (key ?? serdes.bytes()) as Serde<K>, value: (value ?? serdes.bytes()) as Serde<V> };
}
