import { TopologyError } from '../errors.ts';
import { withoutWindow } from '../serialization/windowed-serdes.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { checkCount, checkSource, checkTopicName } from './checks.ts';
import { describeTopology } from './description.ts';
import type { GlobalStore, SinkNode, SourceNode, TopologyNode } from './node.ts';
import type {
  ConnectedStores,
  GlobalStoreOptions,
  InputType,
  ProcessorOptions,
  SinkOptions,
  SourceOptions,
  StoreList,
  TypedSource,
} from './options.ts';
import type { ProcessorSupplier } from './processor.ts';
import { type SubTopology, subTopologies } from './sub-topologies.ts';

/**
 * What an application does: sources read topics, processors follow them, sinks write. `StreamsBuilder` makes one from
 * streams and tables.
 */
export class Topology {
  readonly #nodes = new Map<string, TopologyNode>();
  readonly #stores = new Map<string, StoreDefinition>();
  readonly #internalTopics = new Set<string>();
  readonly #fixedPartitions = new Map<string, number>();
  readonly #globals: GlobalStore[] = [];
  /** Store → the source topic that is its changelog. */
  readonly #sourceChangelogs = new Map<string, string>();
  #copartitioned: ReadonlySet<SourceNode>[] = [];

  /** Adds a node that reads topics. */
  addSource<K, V, Name extends string = string>(
    name: Name,
    options: SourceOptions<K, V>,
  ): this & TypedSource<Name, K, V> {
    const { topics, key, value, timestamp, offsetReset } = options as SourceOptions<unknown, unknown>;
    const node: SourceNode = { kind: 'source', name, parents: [], topics, key, value, timestamp, offsetReset };
    checkSource(node);
    this.#refuseReadTopics(node);
    return this.#add(node) as this & TypedSource<Name, K, V>;
  }

  /** Adds a node that processes the records of its parents. */
  addProcessor<KIn, VIn, KOut, VOut, const Stores extends StoreList = readonly [], Parent extends string = string>(
    name: string,
    { parents, stores, concurrency }: ProcessorOptions<Stores, Parent>,
    supplier: ProcessorSupplier<
      InputType<KIn, this, Parent, 'key'>,
      InputType<VIn, this, Parent, 'value'>,
      KOut,
      VOut,
      ConnectedStores<Stores>
    >,
  ): this {
    checkCount(`The concurrency of ${name}`, concurrency);
    // The context of the task has the stores that are named here.
    const untyped = supplier as ProcessorSupplier<unknown, unknown, unknown, unknown>;
    this.#add({ kind: 'processor', name, parents, stores: new Set(), supplier: untyped, concurrency });
    return this.connectProcessorAndStateStores(name, ...(stores ?? []));
  }

  /** Adds a node that writes the records of its parents to a topic. */
  addSink<K, V>(name: string, options: SinkOptions<K, V>): this {
    const { topic, parents, key, value, partitioner, isDescribed } = options as SinkOptions<unknown, unknown>;
    if (typeof topic !== 'function') checkTopicName(`The topic of ${name}`, topic);
    // Java hashes the whole key on the way into a repartition topic.
    const repartitions = typeof topic === 'string' && topic.endsWith('-repartition') && this.#internalTopics.has(topic);
    const partitionKey: SinkNode['partitionKey'] = repartitions ? undefined : withoutWindow(key);
    return this.#add({ kind: 'sink', name, parents, topic, key, value, partitioner, partitionKey, isDescribed });
  }

  /** Adds a store for these processors. Those that are added later can list it by its name. */
  addStateStore(store: StoreDefinition, ...processors: readonly string[]): this {
    checkTopicName('The name of a store', store.name);
    const known = this.#stores.get(store.name);
    if (known !== undefined && known !== store)
      throw new TopologyError(`A different StateStore has already been added with the name ${store.name}`);
    this.#stores.set(store.name, store);
    for (const processor of processors) this.connectProcessorAndStateStores(processor, store.name);
    return this;
  }

  /** Lets a processor use stores. */
  connectProcessorAndStateStores(processor: string, ...stores: StoreList): this {
    const node = this.#nodes.get(processor);
    if (node?.kind !== 'processor') throw new TopologyError(`Processor ${processor} is not added yet.`);
    for (const store of stores) {
      if (typeof store !== 'string') this.addStateStore(store);
      const name = typeof store === 'string' ? store : store.name;
      if (!this.#stores.has(name))
        throw new TopologyError(`StateStore ${name} is not added yet: call addStateStore before ${processor} uses it.`);
      // A global store belongs to no task, so it does not tie its readers together.
      if (!this.#isGlobal(name)) node.stores.add(name);
    }
    return this;
  }

  /** Adds a store that every instance fills from a whole topic, through the processor. All processors can read it. */
  addGlobalStore<K, V, const Store extends StoreDefinition>(
    store: Store,
    options: GlobalStoreOptions<K, V>,
    supplier: ProcessorSupplier<K, V, never, never, ConnectedStores<readonly [Store]>>,
  ): this {
    const { topic, name = `${store.name}-updater`, source = `${name}-source`, isTable = false, ...read } = options;
    if (this.#stores.has(store.name))
      throw new TopologyError(
        `StateStore ${store.name} is already added: add a global store once, before its readers.`,
      );
    this.addSource(source, { ...read, topics: [topic] });
    this.addProcessor(name, { parents: [source], stores: [store] }, supplier);
    this.#globals.push({ store: store.name, topic, nodes: [this.#node(source), this.#node(name)], isTable });
    return this;
  }

  /**
   * Declares that the records of these nodes meet by key. The topics that they come from must then have the same number
   * of partitions, which is checked at the start. Joins do this themselves.
   */
  copartition(...nodes: readonly string[]): this {
    const upstream = new Set(nodes.map((name) => this.#node(name)));
    for (const node of upstream) for (const parent of node.parents) upstream.add(this.#node(parent));
    const sources = [...upstream].filter((node) => node.kind === 'source');
    const overlapping = this.#copartitioned.filter((group) => sources.some((source) => group.has(source)));
    const merged = new Set([...overlapping.flatMap((group) => [...group]), ...sources]);
    this.#copartitioned = [...this.#copartitioned.filter((group) => !overlapping.includes(group)), merged];
    return this;
  }

  /** The topology as text, the same as in Java: tools that draw it can read it. */
  describe(): string {
    return describeTopology(this.#parts());
  }

  /** All nodes but those of global stores; each comes after its parents. */
  get nodes(): readonly TopologyNode[] {
    return [...this.#nodes.values()].filter((node) => this.#globalOf(node) === undefined);
  }

  /** The parts that become tasks. Their ids have gaps where global stores are, as in Java. @internal */
  get subTopologies(): readonly SubTopology[] {
    return this.#parts().filter(({ global }) => global === undefined);
  }

  /** @internal */
  get globals(): readonly GlobalStore[] {
    return this.#globals;
  }

  /** Groups of sources whose topics need the same number of partitions. No source is in two. @internal */
  get copartitioned(): readonly ReadonlySet<SourceNode>[] {
    return this.#copartitioned;
  }

  /** Internal topic → the number of partitions that the application has asked for. @internal */
  get fixedPartitions(): ReadonlyMap<string, number> {
    return this.#fixedPartitions;
  }

  /** @internal */
  get stores(): ReadonlyMap<string, StoreDefinition> {
    return this.#stores;
  }

  /** Topics of the application's own, whose names get its id as a prefix. @internal */
  get internalTopics(): ReadonlySet<string> {
    return this.#internalTopics;
  }

  /** @internal */
  addInternalTopic(topic: string, partitions?: number): this {
    checkCount(`The number of partitions of ${topic}`, partitions);
    this.#internalTopics.add(topic);
    if (partitions !== undefined) this.#fixedPartitions.set(topic, partitions);
    return this;
  }

  /** Restores a store from the topic that it is filled from. @internal */
  useSourceAsChangelog(store: string, topic: string): this {
    this.#sourceChangelogs.set(store, topic);
    return this;
  }

  /**
   * The topic that a store is restored from; undefined if it is not logged. `isSource`: it is an input topic, which the
   * application must not write or create. @internal
   */
  changelogOf(
    store: string,
    applicationId: string,
  ): { readonly topic: string; readonly isSource: boolean } | undefined {
    const source = this.#sourceChangelogs.get(store) ?? this.#globals.find((one) => one.store === store)?.topic;
    if (source !== undefined) return { topic: source, isSource: true };
    const definition = this.#stores.get(store);
    if (definition === undefined || ('isLogged' in definition && definition.isLogged === false)) return undefined;
    return { topic: `${applicationId}-${store}-changelog`, isSource: false };
  }

  #add(node: TopologyNode): this {
    const { name, parents } = node;
    if (this.#nodes.has(name)) throw new TopologyError(`Processor ${name} is already added.`);
    if (node.kind !== 'source' && parents.length === 0)
      throw new TopologyError(`${name} must have at least one parent`);
    for (const parent of parents) {
      const known = this.#nodes.get(parent);
      if (known === undefined) throw new TopologyError(`${name} follows ${parent}, which is not added yet.`);
      if (known.kind === 'sink') throw new TopologyError(`${name} cannot follow ${parent}: a sink has no children.`);
      if (this.#globalOf(known) !== undefined)
        throw new TopologyError(`${name} cannot follow ${parent}, which fills a global store: read the store instead.`);
    }
    this.#nodes.set(name, node);
    return this;
  }

  #node(name: string): TopologyNode {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new TopologyError(`Processor ${name} is not added yet.`);
    return node;
  }

  #parts(): SubTopology[] {
    const parts = subTopologies([...this.#nodes.values()]);
    return parts.map((nodes, id) => ({ id, nodes, global: this.#globalOf(nodes[0] as TopologyNode) }));
  }

  #globalOf(node: TopologyNode): GlobalStore | undefined {
    return this.#globals.find(({ nodes }) => nodes.includes(node));
  }

  #isGlobal(store: string): boolean {
    return this.#globals.some((global) => global.store === store);
  }

  #refuseReadTopics(added: SourceNode): void {
    // Patterns never match the application's own topics.
    const shared = (one: SourceNode, other: SourceNode): string | undefined =>
      namedTopics(one).find(
        (topic) => readsTopic(other, topic) && !(other.topics instanceof RegExp && this.#internalTopics.has(topic)),
      );
    for (const known of this.#nodes.values()) {
      if (known.kind !== 'source') continue;
      const topic = shared(added, known) ?? shared(known, added);
      if (topic !== undefined)
        throw new TopologyError(`Topic ${topic} has already been registered by another source, ${known.name}.`);
    }
  }
}

/** The topics that a source reads by name. */
export function namedTopics({ topics }: SourceNode): readonly string[] {
  return topics instanceof RegExp ? [] : topics;
}

/** Whether the source reads this topic. */
export function readsTopic({ topics }: SourceNode, topic: string): boolean {
  return topics instanceof RegExp ? matchesWhole(topics, topic) : topics.includes(topic);
}

function matchesWhole(pattern: RegExp, text: string): boolean {
  return new RegExp(`^(?:${pattern.source})$`, pattern.flags.replace(/[gy]/g, '')).test(text);
}
