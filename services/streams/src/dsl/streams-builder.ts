import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ConnectedStores } from '../topology/options.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import type { Topology } from '../topology/topology.ts';
import type { GlobalKTable } from './global-table.ts';
import { Graph } from './graph.ts';
import type { BuildOptions, Consumed, Deserialized, StoreOptions } from './options.ts';
import { globalStore, globalTable, sourceStream, sourceTable } from './sources.ts';
import { KStream, KTable } from './streams.ts';

/** Declares a topology as streams and tables. Names of operators and internal topics are those that Java would give. */
export class StreamsBuilder {
  readonly #graph = new Graph();

  /** The records of topics: of one, of several, or of all whose whole names match a pattern. */
  stream<K = Buffer, V = Buffer>(
    topics: string | readonly string[] | RegExp,
    options: Consumed<K, V> = {},
  ): KStream<K, V> {
    return new KStream(sourceStream(this.#graph, typeof topics === 'string' ? [topics] : topics, options));
  }

  /** A topic as a table: the last value of each key. */
  table<K = Buffer, V = Buffer>(
    topic: string,
    options: Consumed<K, V> & StoreOptions = {},
  ): KTable<NonNullable<K>, NonNullable<V>> {
    return new KTable(sourceTable(this.#graph, topic, options as Consumed<NonNullable<K>, NonNullable<V>>));
  }

  /** A topic as a table that every instance reads in full before it runs. For small tables. */
  globalTable<K = Buffer, V = Buffer>(
    topic: string,
    options: Deserialized<K, V> & Pick<StoreOptions, 'store'> = {},
  ): GlobalKTable<NonNullable<K>, NonNullable<V>> {
    return globalTable(this.#graph, topic, options as Deserialized<NonNullable<K>, NonNullable<V>>);
  }

  /** Adds a store that later calls of `process` and `processValues` can list by its name. */
  addStateStore(store: StoreDefinition): this {
    this.#graph.add({ name: store.name, addTo: (topology) => topology.addStateStore(store) });
    return this;
  }

  /** Adds a store that every instance fills from a whole topic, through the processor. All processors can read it. */
  addGlobalStore<const Store extends StoreDefinition, K = Buffer, V = Buffer>(
    store: Store,
    options: Deserialized<K, V> & { readonly topic: string },
    supplier: ProcessorSupplier<K, V, never, never, ConnectedStores<readonly [Store]>>,
  ): this {
    globalStore(this.#graph, store, options, supplier as ProcessorSupplier<K, V, never, never>);
    return this;
  }

  /** The topology of everything that was declared. Throws a `TopologyError` that names the operator with the fault. */
  build(options: BuildOptions = {}): Topology {
    return this.#graph.build(options);
  }
}
