import {
  type BatchHeader,
  batchHeaderBytes,
  batchSizeAt,
  type CommittedBatches,
  type Compression,
  computeBatchCrc,
  type DecodeBudget,
  RecordError,
  RecordReader,
  readBatchHeader,
} from '@naru/record';
import { type ConsumerRecord, type Deserializers, RecordDeserializationError } from '../consumer-record.ts';
import { CorruptRecordError, KafkaError } from '../errors.ts';
import { messageOf } from '../thrown.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { ConsumerRecord as ReadRecord } from './read-record.ts';

/** Maximum number of records that one read skips. In between, heartbeats, aborts and rebalances are handled. */
export const skippedRecordsMax = 1_000;

/** The partition that is read, with the offset of the next record to decode. */
export interface ReadPosition extends TopicPartition {
  readonly readOffset: number;
  readonly generation?: number;
  compression?: Compression;
  advanceTo(offset: number, leaderEpoch: number): void;
}

/** The result of a read. After a promise has resolved, the next read continues with the record that it waited for. */
export type ReadOutcome = 'more' | 'done' | KafkaError | Promise<void>;

/** Returns the header of the last complete batch in the bytes; undefined when there is none. */
export function lastBatch(bytes: Uint8Array): BatchHeader | undefined {
  let last = -1;
  let position = 0;
  for (let size = batchSizeAt(bytes, 0); size !== undefined; size = batchSizeAt(bytes, position)) {
    if (size < batchHeaderBytes || position + size > bytes.length) break;
    last = position;
    position += size;
  }
  return last < 0 ? undefined : readBatchHeader(bytes, last);
}

/**
 * Consecutive batches of one partition from a fetch response. The batches are decoded as the application requests
 * records, so a batch that is never read is never decompressed or validated.
 */
export class FetchedData<K, V> {
  readonly #partition: ReadPosition;
  readonly #bytes: Buffer;
  readonly #deserializers: Deserializers<K, V>;
  readonly #checkCrcs: boolean;
  readonly #committed: CommittedBatches | undefined;
  #bytesRead = 0;
  #reader: RecordReader | undefined;
  /** The reader is at a record that was not returned yet. */
  #isRecordPending = false;
  /** Returns or throws the result of an asynchronous deserializer for the pending record. */
  #settled: (() => ConsumerRecord<K, V> | undefined) | undefined;

  constructor(
    partition: ReadPosition,
    bytes: Uint8Array,
    options: {
      readonly deserializers: Deserializers<K, V>;
      readonly checkCrcs: boolean;
      /**
       * Set only if the response lists aborted transactions. All parts of a response share this object and are read in
       * order.
       */
      readonly committed?: CommittedBatches | undefined;
    },
  ) {
    this.#partition = partition;
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#deserializers = options.deserializers;
    this.#checkCrcs = options.checkCrcs;
    this.#committed = options.committed;
  }

  /** The size of the batches that have not been opened yet. */
  get remainingBytes(): number {
    return this.#bytes.length - this.#bytesRead;
  }

  /**
   * Appends up to `max` records to `into` and advances the partition's position. Returns `more` or `done`, or the error
   * of the next record or batch, in which case the position stays before it. `more` is also returned after many skipped
   * records or when the budget is exhausted. The position also passes the markers and aborted records that follow the
   * last record, so that a commit of the position leaves no lag.
   */
  read(into: ConsumerRecord<K, V>[], max: number, budget?: DecodeBudget): ReadOutcome {
    const partition = this.#partition;
    const { generation } = partition;
    const end = into.length + max;
    let skippedCount = 0;
    try {
      while (skippedCount < skippedRecordsMax) {
        if (this.#reader === undefined && budget?.isSpent && this.remainingBytes > 0) return 'more';
        if (this.#reader === undefined) {
          const header = this.#skipToRecords();
          if (header === undefined) return 'done';
          if (into.length >= end) return 'more';
          this.#openBatch(header, budget);
        }
        const reader = this.#reader as RecordReader;
        if (!this.#isRecordPending && !reader.next()) {
          partition.advanceTo(reader.header.lastOffset + 1, reader.header.partitionLeaderEpoch);
          this.#reader = undefined;
          continue;
        }
        this.#isRecordPending = true;
        // A batch may start before the requested offset.
        if (reader.offset >= partition.readOffset) {
          if (into.length >= end) return 'more';
          const record = this.#recordAt(reader);
          if (record instanceof Promise) return this.#settle(record);
          if (partition.generation !== generation) return 'more';
          if (record === undefined) skippedCount++;
          else into.push(record);
          partition.advanceTo(reader.offset + 1, reader.header.partitionLeaderEpoch);
        }
        this.#isRecordPending = false;
        this.#settled = undefined;
      }
      return 'more';
    } catch (error) {
      return this.#failure(error);
    }
  }

  /** Returns the header of the next batch that contains records for the application; undefined when there is none. */
  #skipToRecords(): BatchHeader | undefined {
    const partition = this.#partition;
    for (;;) {
      const size = batchSizeAt(this.#bytes, this.#bytesRead);
      if (size === undefined || this.#bytesRead + size > this.#bytes.length) return undefined;
      const header = readBatchHeader(this.#bytes, this.#bytesRead);
      const batch = this.#bytes.subarray(this.#bytesRead, this.#bytesRead + size);
      const isAborted = this.#committed?.isAborted(header, batch) ?? false;
      if (header.lastOffset >= partition.readOffset && !header.isControl && !isAborted) {
        if (header.recordsCount !== 0) return header;
        // Compaction leaves empty batches. A damaged count must not pass for one.
        if (this.#checkCrcs) this.#checkCrc(header, batch);
      }
      this.#bytesRead += size;
      partition.advanceTo(header.lastOffset + 1, header.partitionLeaderEpoch);
    }
  }

  #openBatch(header: BatchHeader, budget: DecodeBudget | undefined): void {
    const end = this.#bytesRead + (batchSizeAt(this.#bytes, this.#bytesRead) as number);
    const batch = this.#bytes.subarray(this.#bytesRead, end);
    if (this.#checkCrcs) this.#checkCrc(header, batch);
    this.#reader = new RecordReader(batch, budget);
    this.#bytesRead = end;
    if (header.compression !== 'none') this.#partition.compression = header.compression;
  }

  #checkCrc(header: BatchHeader, batch: Buffer): void {
    if (computeBatchCrc(batch, 0, batch.length) === header.crc) return;
    const { topic, partition } = this.#partition;
    throw new CorruptRecordError(
      `the batch at offset ${header.baseOffset} of ${topic}-${partition} fails its checksum`,
      {
        topic,
        partition,
      },
    );
  }

  #recordAt(reader: RecordReader): ReturnType<Deserializers<K, V>['apply']> {
    if (this.#settled !== undefined) return this.#settled();
    return this.#deserializers.apply(new ReadRecord(this.#partition, reader, reader.header));
  }

  async #settle(pending: Promise<ConsumerRecord<K, V> | undefined>): Promise<void> {
    try {
      const record = await pending;
      this.#settled = () => record;
    } catch (error) {
      this.#settled = () => {
        throw error;
      };
    }
  }

  #failure(error: unknown): KafkaError {
    const { topic, partition, readOffset } = this.#partition;
    if (error instanceof KafkaError) return error;
    const offset = this.#isRecordPending ? (this.#reader?.offset ?? readOffset) : readOffset;
    const reason = messageOf(error);
    const context = { topic, partition, cause: error };
    if (error instanceof RecordError && error.code === 'corrupt') {
      return new CorruptRecordError(
        `the batch at offset ${offset} of ${topic}-${partition} is corrupt: ${reason}`,
        context,
      );
    }
    const message = `the record at offset ${offset} of ${topic}-${partition} cannot be decoded: ${reason}`;
    return new RecordDeserializationError(message, { ...context, offset: BigInt(offset) });
  }
}
