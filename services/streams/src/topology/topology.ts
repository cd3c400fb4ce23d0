import { TopologyError } from '../errors.ts';
import { checked } from '../option-checks.ts';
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
 * The processing graph of an application, which consists of sources, processors and sinks. `StreamsBuilder` builds a
 * topology from streams and tables.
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
  readonly #generatedNames: string[] = [];

  /** Adds a node that reads topics. */
  addSource<K, V, Name extends string = string>(
    name: Name,
    options: SourceOptions<K, V>,
  ): this & TypedSource<Name, K, V> {
    checked(`The source ${name}`, options, ['topics', 'timestamp', 'offsetReset'], ['key', 'value']);
    const { topics, key, value, timestamp, offsetReset } = options as SourceOptions<unknown, unknown>;
    const node: SourceNode = { kind: 'source', name, parents: [], topics, key, value, timestamp, offsetReset };
    checkSource(node);
    this.#rejectDuplicateTopics(node);
    return this.#add(node) as this & TypedSource<Name, K, V>;
  }

  /** Adds a node that processes the records of its parents. */
  addProcessor<KIn, VIn, KOut, VOut, const Stores extends StoreList = readonly [], Parent extends string = string>(
    name: string,
    options: ProcessorOptions<Stores, Parent>,
    supplier: ProcessorSupplier<
      InputType<KIn, this, Parent, 'key'>,
      InputType<VIn, this, Parent, 'value'>,
      KOut,
      VOut,
      ConnectedStores<Stores>
    >,
  ): this {
    const { parents, stores, concurrency } = checked(
      `The processor ${name}`,
      options,
      ['stores', 'concurrency'],
      ['parents'],
    );
    checkCount(`The concurrency of ${name}`, concurrency);
    // The context of the task has the stores that are named here.
    const untyped = supplier as ProcessorSupplier<unknown, unknown, unknown, unknown>;
    this.#add({ kind: 'processor', name, parents, stores: new Set(), supplier: untyped, concurrency });
    return this.connectProcessorAndStateStores(name, ...(stores ?? []));
  }

  /** Adds a node that writes the records of its parents to a topic. */
  addSink<K, V>(name: string, options: SinkOptions<K, V>): this {
    checked(
      `The sink ${name}`,
      { ...options, isDescribed: undefined },
      ['topic', 'partitioner'],
      ['parents', 'key', 'value'],
    );
    const { topic, parents, key, value, partitioner, isDescribed } = options as SinkOptions<unknown, unknown>;
    if (typeof topic !== 'function') checkTopicName(`The topic of ${name}`, topic);
    // Java hashes the whole key when it writes to a repartition topic.
    const repartitions = typeof topic === 'string' && topic.endsWith('-repartition') && this.#internalTopics.has(topic);
    const partitionKey: SinkNode['partitionKey'] = repartitions ? undefined : withoutWindow(key);
    const serializers = { key, value } as Pick<SinkNode, 'key' | 'value'>;
    return this.#add({ kind: 'sink', name, parents, topic, ...serializers, partitioner, partitionKey, isDescribed });
  }

  /** Adds a store and connects it to these processors. Processors that are added later can refer to it by name. */
  addStateStore(store: StoreDefinition, ...processors: readonly string[]): this {
    checkTopicName('The name of a store', store.name);
    // A definition may have members of its own, but these two would look as if they had an effect.
    for (const [given, meant] of Object.entries({ caching: 'isCached', logging: 'isLogged' }))
      if (given in store) throw new TopologyError(`The store ${store.name} has no option '${given}': use '${meant}'`);
    const known = this.#stores.get(store.name);
    if (known !== undefined && known !== store)
      throw new TopologyError(`A different StateStore has already been added with the name ${store.name}`);
    this.#stores.set(store.name, store);
    for (const processor of processors) this.connectProcessorAndStateStores(processor, store.name);
    return this;
  }

  /** Connects stores to a processor. */
  connectProcessorAndStateStores(processor: string, ...stores: StoreList): this {
    const node = this.#nodes.get(processor);
    if (node?.kind !== 'processor') throw new TopologyError(`Processor ${processor} is not added yet.`);
    for (const store of stores) {
      if (typeof store !== 'string') this.addStateStore(store);
      const name = typeof store === 'string' ? store : store.name;
      if (!this.#stores.has(name))
        throw new TopologyError(`StateStore ${name} is not added yet: call addStateStore before ${processor} uses it.`);
      // A global store belongs to no task, so it does not put its readers in the same sub-topology.
      if (!this.#isGlobal(name)) node.stores.add(name);
    }
    return this;
  }

  /** Adds a store that every instance populates from a whole topic, using the processor. All processors can read it. */
  addGlobalStore<K, V, const Store extends StoreDefinition>(
    store: Store,
    options: GlobalStoreOptions<K, V>,
    supplier: ProcessorSupplier<K, V, never, never, ConnectedStores<readonly [Store]>>,
  ): this {
    checked('addGlobalStore', { ...options, isTable: undefined }, ['name', 'source'], ['topic', 'key', 'value']);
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
   * Declares that the source topics of these nodes must be co-partitioned. Their partition counts are checked at
   * startup. Joins declare this automatically.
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

  /** Returns a description of the topology in Java's format, which visualization tools can read. */
  describe(): string {
    return describeTopology(this.#parts());
  }

  /** All nodes except those of global stores, in topological order. */
  get nodes(): readonly TopologyNode[] {
    return [...this.#nodes.values()].filter((node) => this.#globalOf(node) === undefined);
  }

  /** The sub-topologies that become tasks. As in Java, global stores leave gaps in the ids. @internal */
  get subTopologies(): readonly SubTopology[] {
    return this.#parts().filter(({ global }) => global === undefined);
  }

  /** @internal */
  get globals(): readonly GlobalStore[] {
    return this.#globals;
  }

  /** Disjoint groups of sources whose topics must have the same number of partitions. @internal */
  get copartitioned(): readonly ReadonlySet<SourceNode>[] {
    return this.#copartitioned;
  }

  /** Maps internal topics to their configured partition counts. @internal */
  get fixedPartitions(): ReadonlyMap<string, number> {
    return this.#fixedPartitions;
  }

  /** @internal */
  get stores(): ReadonlyMap<string, StoreDefinition> {
    return this.#stores;
  }

  /** The internal topics, whose names are prefixed with the application id. @internal */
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

  /** @internal */
  addGeneratedNames(names: readonly string[]): this {
    this.#generatedNames.push(...names);
    return this;
  }

  /** Whether the name of a store or internal topic depends on the number of operators before it. @internal */
  isGenerated(name: string): boolean {
    return this.#generatedNames.some((part) => name.includes(part));
  }

  /** Uses the source topic of a store as its changelog. @internal */
  useSourceAsChangelog(store: string, topic: string): this {
    this.#sourceChangelogs.set(store, topic);
    return this;
  }

  /**
   * Returns the topic that a store is restored from, or undefined if logging is disabled. `isSource` marks an input
   * topic, which the application must not write or create. @internal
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
        throw new TopologyError(
          `${name} cannot follow ${parent}, which populates a global store: read the store instead.`,
        );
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

  #rejectDuplicateTopics(added: SourceNode): void {
    // Patterns never match internal topics.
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
