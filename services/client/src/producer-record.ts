/** The value of a record header. Text is written as UTF-8. */
export type HeaderValue = Uint8Array | string | null;

/**
 * Record headers. In a list of pairs, names may repeat and the order is preserved. In an object or a `Map`, a name
 * may map to a list of values. Any other iterable of pairs, such as `Headers`, is read like a `Map`.
 */
export type HeadersInput =
  | readonly (readonly [name: string, value: HeaderValue])[]
  | Iterable<readonly [name: string, value: HeaderValue | readonly HeaderValue[]]>
  | Readonly<Record<string, HeaderValue | readonly HeaderValue[]>>;

/** A record to send. Without serializers, text is written as UTF-8. */
export interface ProducerRecord<K = Uint8Array | string, V = Uint8Array | string> {
  readonly topic: string;
  /** Default: the partitioner chooses. */
  readonly partition?: number | undefined;
  /** Records with the same key are written to the same partition, unless `partition` is set. */
  readonly key?: K | null | undefined;
  /** Null is a tombstone, which deletes the key in a compacted topic. Undefined is a `SerializationError`. */
  readonly value: V | null;
  /** Milliseconds since the epoch; default: now. */
  readonly timestamp?: number | undefined;
  readonly headers?: HeadersInput | undefined;
}

/** The position of a written record. */
export interface RecordMetadata {
  readonly topic: string;
  readonly partition: number;
  /** -1n with acks=0, where the offset is unknown. */
  readonly offset: bigint;
  /**
   * The stored timestamp in milliseconds since the epoch. This is the record's own timestamp, or the broker's time with
   * `message.timestamp.type=LogAppendTime`.
   */
  readonly timestamp: number;
}
