import type { AsyncDeserializer, AsyncSerializer } from '../serialization/serde-of.ts';
import type { OpenedStores, StoreDefinition } from '../stores/store-definition.ts';
import type { StreamPartitioner, TimestampExtractor, TopicOf } from './node.ts';

/** Options for the start offset of a source and the timestamps of its records. */
export interface ReadOptions<K, V> {
  /** Extracts the timestamp. A record with a negative result is dropped. Default: the record's own timestamp. */
  readonly timestamp?: TimestampExtractor<K, V> | undefined;
  /** Where to start in a partition without a committed offset. Default: the application's setting. */
  readonly offsetReset?: 'earliest' | 'latest' | undefined;
}

/** Options of `addSource`. */
export interface SourceOptions<K, V> extends ReadOptions<K, V> {
  /** The topic names, or a pattern that must match the whole name. */
  readonly topics: readonly string[] | RegExp;
  readonly key: AsyncDeserializer<K>;
  readonly value: AsyncDeserializer<V>;
}

/** A list of store definitions, or of the names of stores added with `addStateStore`. */
export type StoreList = readonly (StoreDefinition | string)[];

/** The stores of a list, by name. Only stores listed by definition are typed. */
export type ConnectedStores<Stores extends StoreList> = OpenedStores<Extract<Stores[number], StoreDefinition>[]> &
  Record<Extract<Stores[number], string>, unknown>;

/** Lets the compiler track the types of a source along a chain of calls. */
export interface TypedSource<Name extends string, K, V> {
  /** Never set. */
  readonly '~sources'?: Record<Name, { readonly key: K; readonly value: V }>;
}

/** The key or value type of a processor. If it is not declared, it is inferred from the parent sources. */
export type InputType<Declared, Chain, Parent extends string, Part extends 'key' | 'value'> = unknown extends Declared
  ? string extends Parent
    ? Declared
    : Chain extends { readonly '~sources'?: Record<Parent, Record<Part, infer T>> }
      ? T
      : Declared
  : Declared;

/** Options of `addProcessor`. */
export interface ProcessorOptions<Stores extends StoreList = readonly [], Parent extends string = string> {
  /** The names of the nodes from which the processor receives records. */
  readonly parents: readonly Parent[];
  /** Nodes that use the same store are in the same task. */
  readonly stores?: Stores | undefined;
  /** The maximum number of concurrent calls of `process`. Results keep the order of the input. Default: 1. */
  readonly concurrency?: number | undefined;
}

/** Options of `addSink`. */
export interface SinkOptions<K, V> {
  /** The topic, or a function that chooses one for each record. */
  readonly topic: string | TopicOf<K, V>;
  readonly parents: readonly string[];
  readonly key: AsyncSerializer<K>;
  readonly value: AsyncSerializer<V>;
  /** Default: the hash of the key, without its window. */
  readonly partitioner?: StreamPartitioner<K, V> | undefined;
  /** False if Java has no such node, so that `describe()` omits it. @internal */
  readonly isDescribed?: boolean | undefined;
}

/** Options of `addGlobalStore`. */
export interface GlobalStoreOptions<K, V> {
  readonly topic: string;
  readonly key: AsyncDeserializer<K>;
  readonly value: AsyncDeserializer<V>;
  /** Name of the processor. */
  readonly name?: string | undefined;
  /** Name of the source. */
  readonly source?: string | undefined;
  /** True if the processor stores the records unchanged. @internal */
  readonly isTable?: boolean | undefined;
}
