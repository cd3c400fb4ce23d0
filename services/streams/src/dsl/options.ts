import type { Duration } from '../duration.ts';
import type { StreamRecord } from '../record.ts';
import type { SerdeOf } from '../serialization/serde-of.ts';
import type { SinkTopic } from '../topology/node.ts';
import type { ReadOptions, StoreList } from '../topology/options.ts';

/** Options of all operators. */
export interface Named {
  /** Name of the operator; default: a number, as in Java. Names keep topics and state when the topology changes. */
  readonly name?: string | undefined;
}

/** How keys and values are written and read. Default: as where they come from, if their type is still the same. */
export interface Serdes<K, V> {
  readonly key?: SerdeOf<NonNullable<K>> | undefined;
  readonly value?: SerdeOf<NonNullable<V>> | undefined;
}

/** Options of operators whose function may be asynchronous. */
export interface Concurrent extends Named {
  /** How many calls may run at once in a task; default: 1. Results keep the order of the input. */
  readonly concurrency?: number | undefined;
}

/** What the bytes of a topic mean. Default: they stay bytes. */
export interface Deserialized<K, V> extends Named {
  /** `nullable(serde)` if there are records without a key. */
  readonly key?: SerdeOf<K> | undefined;
  /** `nullable(serde)` if there are records without a value. */
  readonly value?: SerdeOf<V> | undefined;
}

/** How records are read. */
export interface Consumed<K, V> extends Deserialized<K, V>, ReadOptions<K, V> {}

/** How records are written. */
export interface Produced<K, V> extends Named, Serdes<K, V> {
  /** Chooses the partition of a record. Default, and for undefined: the hash of the key. */
  partitioner?(record: StreamRecord<K, V>, sink: SinkTopic): number | undefined;
}

/** Options of `repartition`. */
export interface Repartitioned<K, V> extends Produced<K, V> {
  /** Default: as many as the topics that the stream is joined with, or else as those that it comes from. */
  readonly partitions?: number | undefined;
}

/** Options of `process` and `processValues`. The serdes are those of what the processor forwards. */
export interface Processed<K, V, Stores extends StoreList> extends Concurrent, Serdes<K, V> {
  /** The stores that it uses. */
  readonly stores?: Stores | undefined;
}

/** Options of operators with state. */
export interface Logged {
  /** Settings of the changelog topic. False: there is none, and the state is lost when its task moves. */
  readonly logging?: boolean | Readonly<Record<string, string | number>> | undefined;
}

/** How the rows of a table are kept. */
export interface StoreOptions extends Logged {
  /** Name of the store, which can then be queried; default: a number. */
  readonly store?: string | undefined;
  /** False: every update is passed on at once. Default: the updates of a key are merged until the next commit. */
  readonly caching?: boolean | undefined;
  /** Makes the table versioned: earlier values are kept so long, and the latest timestamp wins. Needs `store`. */
  readonly historyRetention?: Duration | undefined;
}

/** Options of operators whose results are the rows of a table. */
export interface Stored<K, V> extends Named, Serdes<K, V>, StoreOptions {}

/** Options of aggregates of windows. */
export interface StoredWindows<K, V> extends Omit<Stored<K, V>, 'historyRetention'> {
  /** How long windows are kept for queries, and sessions for late records; default: until their results are final. */
  readonly retention?: Duration | undefined;
}

/** Options of `build`. */
export interface BuildOptions {
  /** Uses fewer internal topics, as Java's `topology.optimization=all`. Decide before the first start. */
  readonly optimize?: boolean | undefined;
  /** Refuses stores and internal topics with generated names, which change when an operator is added. */
  readonly requireNames?: boolean | undefined;
}
