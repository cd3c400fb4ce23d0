import { identifyErrors } from '@naru/runtime';
import type { OffsetToCommit } from './committed-offset.ts';
import { type ErrorOptions, SerializationError } from './errors.ts';
import type { TopicPartition } from './topic-partition.ts';

/** A header of a consumed record. A null value differs from an empty one. */
export type ConsumedHeader = readonly [name: string, value: Buffer | null];

/**
 * A consumed record. Without deserializers, `key` and `value` are views of the fetched bytes rather than copies, so a
 * retained record keeps the whole fetch response in memory (about `max.partition.fetch.bytes`). Copy long-lived data
 * with `Buffer.from(record.value)`.
 */
export interface ConsumerRecord<K = Buffer, V = Buffer> extends TopicPartition {
  readonly offset: bigint;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  readonly key: K | null;
  readonly value: V | null;
  /** The headers in the order in which they were written. Names may repeat. */
  readonly headers: readonly ConsumedHeader[];
  /** Epoch of the leader that wrote the record. */
  readonly leaderEpoch: number;
  /**
   * Set if `onDeserializationError` is `raw` and the record could not be deserialized. `key` and `value` are then
   * bytes.
   */
  readonly error?: RecordDeserializationError;
}

/** A record cannot be deserialized. Call `seek` with `offset` + 1 to skip it. */
export class RecordDeserializationError extends SerializationError {
  declare readonly topic: string;
  declare readonly partition: number;
  readonly offset: bigint;
  /** The part that could not be deserialized; undefined if the record itself could not be read. */
  readonly origin: 'key' | 'value' | undefined;
  /** The record with key and value as bytes; undefined when it could not be read. */
  readonly record: ConsumerRecord | undefined;

  constructor(
    message: string,
    options: ErrorOptions & Pick<RecordDeserializationError, 'offset'> & Partial<RecordDeserializationError>,
  ) {
    super(message, options);
    this.offset = options.offset;
    this.origin = options.origin;
    this.record = options.record;
  }
}

identifyErrors('client', { RecordDeserializationError });

/** Records of one partition, in order. */
export interface ConsumerBatch<K = Buffer, V = Buffer> extends TopicPartition {
  readonly records: readonly ConsumerRecord<K, V>[];
  /** The end of the readable records, as of the fetch response that returned the last record. */
  readonly highWatermark: bigint;
  /**
   * Commits the offset after the batch, and after markers that follow it. With explicit acknowledgements, commits the
   * partition up to its first unacknowledged record instead. Throws the errors of `commitSync`.
   */
  commit(): Promise<void>;
}

/** A batch as `Consumer.batches` returns it. */
export interface PolledBatch<K = Buffer, V = Buffer> extends ConsumerBatch<K, V> {
  /**
   * Returns the offset to commit when the batch is processed, for example with `sendOffsets`. It lies after the last
   * record and after the transaction markers and aborted records that follow it. If the application has sought back
   * since it received the batch, the result is the new position. It never passes an unacknowledged record.
   */
  nextOffset(): OffsetToCommit & { readonly offset: bigint };
}

/**
 * Converts a fetched record to the application's record, or returns undefined to skip it. Throws
 * `RecordDeserializationError`. Returns a promise if a deserializer has returned one.
 */
export interface Deserializers<K, V> {
  apply(raw: ConsumerRecord): ConsumerRecord<K, V> | undefined | Promise<ConsumerRecord<K, V> | undefined>;
}
