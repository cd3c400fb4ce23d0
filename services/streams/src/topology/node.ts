import type { Deserializer, Serializer } from '@naru/client';
import type { StreamRecord } from '../record.ts';
import type { ProcessorSupplier } from './processor.ts';

/** Returns the timestamp of a record. `partitionTime` is the highest timestamp in its partition so far, or -1. */
export type TimestampExtractor<K, V> = (record: StreamRecord<K, V>, partitionTime: number) => number;

/** Chooses the partition of a record. If it returns undefined, the hash of the key is used. */
export type StreamPartitioner<K, V> = (record: StreamRecord<K, V>, sink: SinkTopic) => number | undefined;

/** The topic that a record is written to. */
export interface SinkTopic {
  readonly topic: string;
  /** The number of its partitions. */
  readonly partitions: number;
}

/** Reads topics. */
export interface SourceNode {
  readonly kind: 'source';
  readonly name: string;
  readonly parents: readonly [];
  readonly topics: readonly string[] | RegExp;
  readonly key: Deserializer<unknown>;
  readonly value: Deserializer<unknown>;
  readonly timestamp?: TimestampExtractor<unknown, unknown> | undefined;
  readonly offsetReset?: 'earliest' | 'latest' | undefined;
}

/** Processes records. */
export interface ProcessorNode {
  readonly kind: 'processor';
  readonly name: string;
  readonly parents: readonly string[];
  /** The names of the stores that the processor uses. */
  readonly stores: Set<string>;
  readonly supplier: ProcessorSupplier<unknown, unknown, unknown, unknown>;
  /** The maximum number of concurrent asynchronous calls. */
  readonly concurrency?: number | undefined;
  /** Set for the DSL's own processors, which never change a record that they have forwarded. @internal */
  isBuiltIn?: boolean;
}

/** Chooses the topic of a record. */
export type TopicOf<K, V> = (record: StreamRecord<K, V>) => string;

/** Writes records to a topic. The serializers return promises if the application has passed asynchronous ones. */
export interface SinkNode {
  readonly kind: 'sink';
  readonly name: string;
  readonly parents: readonly string[];
  readonly topic: string | TopicOf<unknown, unknown>;
  readonly key: Serializer<unknown>;
  readonly value: Serializer<unknown>;
  readonly partitioner?: StreamPartitioner<unknown, unknown> | undefined;
  /** Returns the part of a serialized key that is hashed, so that all windows of a key share a partition. */
  readonly partitionKey?: ((key: Buffer) => Buffer) | undefined;
  /** If false, `describe()` omits the node. */
  readonly isDescribed?: boolean | undefined;
}

export type TopologyNode = SourceNode | ProcessorNode | SinkNode;

/** A store that every instance populates from all partitions of a topic. */
export interface GlobalStore {
  readonly store: string;
  readonly topic: string;
  /** The source, and the processor that writes the store. */
  readonly nodes: readonly TopologyNode[];
  /** The records of the topic are the rows, so they can be restored without the processor. */
  readonly isTable: boolean;
}
