import { checked } from '../option-checks.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ConnectedStores } from '../topology/options.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import type { Topology } from '../topology/topology.ts';
import type { GlobalKTable } from './global-table.ts';
import { Graph } from './graph.ts';
import { consumed, grouped, storeOptions } from './option-names.ts';
import type { BuildOptions, Consumed, Deserialized, StoreOptions } from './options.ts';
import { globalStore, globalTable, sourceStream, sourceTable } from './sources.ts';
import { KStream, KTable } from './streams.ts';

/** Builds a topology from streams and tables. Operators and internal topics have the same names as in Java. */
export class StreamsBuilder {
  readonly #graph = new Graph();

  /** Creates a stream from one topic, a list of topics, or all topics whose whole names match a pattern. */
  stream<K = Buffer, V = Buffer>(
    topics: string | readonly string[] | RegExp,
    options: Consumed<K, V> = {},
  ): KStream<K, V> {
    checked('stream', options, consumed);
    return new KStream(sourceStream(this.#graph, typeof topics === 'string' ? [topics] : topics, options));
  }

  /** Creates a table that holds the latest value of each key in a topic. */
  table<K = Buffer, V = Buffer>(
    topic: string,
    options: Consumed<K, V> & StoreOptions = {},
  ): KTable<NonNullable<K>, NonNullable<V>> {
    checked('table', options, [...consumed, ...storeOptions]);
    return new KTable(sourceTable(this.#graph, topic, options as Consumed<NonNullable<K>, NonNullable<V>>));
  }

  /** Creates a table that every instance loads completely before it starts processing. Intended for small tables. */
  globalTable<K = Buffer, V = Buffer>(
    topic: string,
    options: Deserialized<K, V> & Pick<StoreOptions, 'store'> = {},
  ): GlobalKTable<NonNullable<K>, NonNullable<V>> {
    // `globalTable` rejects `historyRetention` with a more specific message.
    checked('globalTable', { ...options, historyRetention: undefined }, [...grouped, 'store']);
    return globalTable(this.#graph, topic, options as Deserialized<NonNullable<K>, NonNullable<V>>);
  }

  /** Adds a store that later calls to `process` and `processValues` can refer to by name. */
  addStateStore(store: StoreDefinition): this {
    this.#graph.add({ name: store.name, addTo: (topology) => topology.addStateStore(store) });
    return this;
  }

  /** Adds a store that every instance populates from a whole topic, using the processor. All processors can read it. */
  addGlobalStore<const Store extends StoreDefinition, K = Buffer, V = Buffer>(
    store: Store,
    options: Deserialized<K, V> & { readonly topic: string },
    supplier: ProcessorSupplier<K, V, never, never, ConnectedStores<readonly [Store]>>,
  ): this {
    checked('addGlobalStore', options, grouped, ['topic']);
    globalStore(this.#graph, store, options, supplier as ProcessorSupplier<K, V, never, never>);
    return this;
  }

  /** Builds the topology. Throws a `TopologyError` that names the invalid operator. */
  build(options: BuildOptions = {}): Topology {
    return this.#graph.build(checked('build', options, ['optimize', 'requireNames']));
  }
}
