import type { Duration } from '../duration.ts';
import type { StreamRecord } from '../record.ts';
import type { AsyncSerdeOf, SerdeOf } from '../serialization/serde-of.ts';
import type { SinkTopic } from '../topology/node.ts';
import type { ReadOptions, StoreList } from '../topology/options.ts';

/** Options common to all operators. */
export interface Named {
  /**
   * The name of the operator. Naming preserves internal topics and state when the topology changes. Default: a
   * generated name, as in Java.
   */
  readonly name?: string | undefined;
}

/** The serdes of keys and values. Default: the upstream serdes, unless the type has changed. */
export interface Serdes<K, V> {
  readonly key?: SerdeOf<NonNullable<K>> | undefined;
  readonly value?: SerdeOf<NonNullable<V>> | undefined;
}

/** The same for an operator that writes a topic. Unlike the serdes of a store, these may be asynchronous. */
export interface TopicSerdes<K, V> {
  readonly key?: AsyncSerdeOf<NonNullable<K>> | undefined;
  readonly value?: AsyncSerdeOf<NonNullable<V>> | undefined;
}

/** Options of operators whose function may be asynchronous. */
export interface Concurrent extends Named {
  /** The maximum number of concurrent calls in a task. Results keep the order of the input. Default: 1. */
  readonly concurrency?: number | undefined;
}

/** The serdes that deserialize the records of a topic. Default: keys and values remain bytes. */
export interface Deserialized<K, V> extends Named {
  /** Use `nullable(serde)` if keys may be null. */
  readonly key?: AsyncSerdeOf<K> | undefined;
  /** Use `nullable(serde)` if values may be null. */
  readonly value?: AsyncSerdeOf<V> | undefined;
}

/** Options for reading a topic. */
export interface Consumed<K, V> extends Deserialized<K, V>, ReadOptions<K, V> {}

/** Options for writing to a topic. */
export interface Produced<K, V> extends Named, TopicSerdes<K, V> {
  /** Chooses the partition of a record. If it is omitted or returns undefined, the hash of the key is used. */
  partitioner?(record: StreamRecord<K, V>, sink: SinkTopic): number | undefined;
}

/** Options of `repartition`. */
export interface Repartitioned<K, V> extends Produced<K, V> {
  /** Default: the partition count of the topics that the stream is joined with, or else of its source topics. */
  readonly partitions?: number | undefined;
}

/** Options of `process` and `processValues`. The serdes apply to the records that the processor forwards. */
export interface Processed<K, V, Stores extends StoreList> extends Concurrent, TopicSerdes<K, V> {
  /** The stores that the processor uses. */
  readonly stores?: Stores | undefined;
}

/** Options of stateful operators. */
export interface Logged {
  /** The settings of the changelog topic. `false` disables logging, so the state is lost when its task migrates. */
  readonly logging?: boolean | Readonly<Record<string, string | number>> | undefined;
}

/** Options of the store that backs a table. */
export interface StoreOptions extends Logged {
  /** The name of the store, which makes it queryable. Default: a generated name. */
  readonly store?: string | undefined;
  /** `false` forwards every update immediately. By default, updates of a key are merged until the next commit. */
  readonly caching?: boolean | undefined;
  /**
   * Makes the table versioned and retains earlier values for this long. The value with the highest timestamp is the
   * current one. Requires `store`.
   */
  readonly historyRetention?: Duration | undefined;
}

/** Options of operators whose results are the rows of a table. */
export interface Stored<K, V> extends Named, Serdes<K, V>, StoreOptions {}

/** Options of windowed aggregations. */
export interface StoredWindows<K, V> extends Omit<Stored<K, V>, 'historyRetention'> {
  /** How long windows are retained for queries, and sessions for late records. Default: until results are final. */
  readonly retention?: Duration | undefined;
}

/** Options of `build`. */
export interface BuildOptions {
  /** Uses fewer internal topics, like Java's `topology.optimization=all`. Choose this before the first start. */
  readonly optimize?: boolean | undefined;
  /** Rejects stores and internal topics with generated names, which change when an operator is added. */
  readonly requireNames?: boolean | undefined;
}
