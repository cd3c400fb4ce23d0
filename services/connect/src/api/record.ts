import type { Schema } from '../data/schema.ts';

/** A header of a record. Values of type `Uint8Array` without a schema are written unchanged. */
export interface Header {
  /** The name. Several headers can have the same name. */
  readonly key: string;
  /** The value, or null. */
  readonly value: unknown;
  /** The schema of the value, if it has one. */
  readonly schema?: Schema | undefined;
}

/** A record between its converter and its connector. Transforms receive and return it. */
export interface ConnectRecord {
  /** The topic, which a transform may have changed. */
  readonly topic: string;
  /** The partition of the topic. For a source, undefined lets the producer choose. */
  readonly partition?: number | undefined;
  /** The key, or null. */
  readonly key: unknown;
  /** The schema of the key, if it has one. */
  readonly keySchema?: Schema | undefined;
  /** The value. Null is a tombstone. */
  readonly value: unknown;
  /** The schema of the value, if it has one. */
  readonly valueSchema?: Schema | undefined;
  /** Milliseconds since 1970. */
  readonly timestamp?: number | undefined;
  /** The headers, in order. */
  readonly headers: readonly Header[];
}

/** A position in a partition of a topic. */
export interface TopicOffset {
  /** The topic as the consumer reads it. */
  readonly topic: string;
  /** The partition of the topic. */
  readonly partition: number;
  /** The offset in the partition. */
  readonly offset: bigint;
}

/** A record that a sink receives. */
export interface SinkRecord extends ConnectRecord {
  /** Where the record was read, regardless of transforms. The parts of a split record share this object. */
  readonly origin: TopicOffset;
}

/** A source partition or a source offset: a flat object that is stored as JSON. */
export type SourceFields = Readonly<Record<string, string | number | boolean | null>>;

/** A position in the external system. A source yields it alone to advance its offset without writing a record. */
export interface SourcePosition {
  /** The source partition, such as `{ filename }`. Reuse the object for all records of that partition. */
  readonly partition: SourceFields;
  /**
   * The source offset from which reading continues after this position, such as `{ position }`. The REST API omits
   * fields whose names start with `__`, so they are absent after an operator has changed the offset.
   */
  readonly offset: SourceFields;
}

/** A source yields this to delete the stored offset of a source partition that no longer exists. */
export interface RemovedPartition {
  /** The source partition. */
  readonly partition: SourceFields;
  /** Marks the deletion. */
  readonly offset: null;
}

/** A record that a source yields. A record without `partition` and `offset` does not advance any offset. */
export interface SourceRecord extends Partial<SourcePosition> {
  /** The topic. The default is the connector's `topic` setting. */
  readonly topic?: string | undefined;
  /** The partition of the topic. By default, the producer chooses it. */
  readonly kafkaPartition?: number | undefined;
  /** The key. */
  readonly key?: unknown;
  /** The schema of the key, if it has one. */
  readonly keySchema?: Schema | undefined;
  /** The value. Null is a tombstone. */
  readonly value: unknown;
  /** The schema of the value, if it has one. */
  readonly valueSchema?: Schema | undefined;
  /** Milliseconds since 1970. The default is the time of sending. */
  readonly timestamp?: number | undefined;
  /** The headers, in order. */
  readonly headers?: readonly Header[] | undefined;
  /** Called when the brokers have acknowledged the record, or with undefined if it was filtered out or skipped. */
  readonly onWritten?: ((written: TopicOffset | undefined) => void) | undefined;
}
