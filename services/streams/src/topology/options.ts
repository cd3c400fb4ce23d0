import type { Deserializer, Serializer } from '@naru/client';
import type { OpenedStores, StoreDefinition } from '../stores/store-definition.ts';
import type { StreamPartitioner, TimestampExtractor, TopicOf } from './node.ts';

/** Where a source starts, and what time its records have. */
export interface ReadOptions<K, V> {
  /** Default: the timestamp of the record. A record with a negative result is dropped. */
  readonly timestamp?: TimestampExtractor<K, V> | undefined;
  /** Where to start in a partition without a committed offset; default: as the application does. */
  readonly offsetReset?: 'earliest' | 'latest' | undefined;
}

/** Options of `addSource`. */
export interface SourceOptions<K, V> extends ReadOptions<K, V> {
  /** Names of topics, or a pattern that whole names have to match. */
  readonly topics: readonly string[] | RegExp;
  readonly key: Deserializer<K>;
  readonly value: Deserializer<V>;
}

/** Stores by their definitions, or by their names after `addStateStore`. */
export type StoreList = readonly (StoreDefinition | string)[];

/** The stores of a list, by name. Only definitions bring a type along. */
export type ConnectedStores<Stores extends StoreList> = OpenedStores<Extract<Stores[number], StoreDefinition>[]> &
  Record<Extract<Stores[number], string>, unknown>;

/** Lets the compiler follow the types of a source along a chain of calls. */
export interface TypedSource<Name extends string, K, V> {
  /** Never set. */
  readonly '~sources'?: Record<Name, { readonly key: K; readonly value: V }>;
}

/** The type of a processor's keys or values: as it declares them, or else as in the sources that are its parents. */
export type InputType<Declared, Chain, Parent extends string, Part extends 'key' | 'value'> = unknown extends Declared
  ? string extends Parent
    ? Declared
    : Chain extends { readonly '~sources'?: Record<Parent, Record<Part, infer T>> }
      ? T
      : Declared
  : Declared;

/** Options of `addProcessor`. */
export interface ProcessorOptions<Stores extends StoreList = readonly [], Parent extends string = string> {
  /** Names of the nodes whose records it gets. */
  readonly parents: readonly Parent[];
  /** Nodes that use the same store are in the same task. */
  readonly stores?: Stores | undefined;
  /** How many asynchronous calls of `process` may run at once; default: 1. Results keep the order of the input. */
  readonly concurrency?: number | undefined;
}

/** Options of `addSink`. */
export interface SinkOptions<K, V> {
  /** The topic, or a function that chooses one for each record. */
  readonly topic: string | TopicOf<K, V>;
  readonly parents: readonly string[];
  readonly key: Serializer<K>;
  readonly value: Serializer<V>;
  /** Default: the hash of the key, without its window. */
  readonly partitioner?: StreamPartitioner<K, V> | undefined;
  /** False: Java has no such node, so `describe()` leaves it out. @internal */
  readonly isDescribed?: boolean | undefined;
}

/** Options of `addGlobalStore`. */
export interface GlobalStoreOptions<K, V> {
  readonly topic: string;
  readonly key: Deserializer<K>;
  readonly value: Deserializer<V>;
  /** Name of the processor. */
  readonly name?: string | undefined;
  /** Name of the source. */
  readonly source?: string | undefined;
  /** The processor stores the records as they are. @internal */
  readonly isTable?: boolean | undefined;
}
