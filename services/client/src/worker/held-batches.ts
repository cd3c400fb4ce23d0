import {
  type BatchHeader,
  batchHeaderBytes,
  batchSizeAt,
  computeBatchCrc,
  type DecodedRecord,
  decodeRecords,
  readBatchHeader,
} from '@naru/record';
import { ackTypes, type shares } from '@naru/rpc';
import { ConsumerRecord } from '../consumer/read-record.ts';
import { CorruptRecordError } from '../errors.ts';
import type { AcquiredRecord } from './job.ts';
import { OriginalBatch } from './original-batch.ts';

interface Batch extends shares.HeldBatch {
  readonly header: Pick<BatchHeader, 'lastOffset' | 'crc' | 'timestampType' | 'partitionLeaderEpoch'>;
  /** A record is `taken` once a job has received it, and may have changed it. */
  readonly records: Map<number, DecodedRecord | 'taken'>;
  readonly original?: OriginalBatch;
  takenCount?: number;
  /** Why the remaining records cannot be decoded. */
  failure?: Error;
}

/** One batch supplies new records, and another one retries. */
const batchesPerPartition = 2;
const batchesMax = 32;
const noContent = { timestampMs: -1, key: null, value: null, headers: [] } as const;
const noHeader = { lastOffset: -1, crc: -1, timestampType: 'CreateTime', partitionLeaderEpoch: -1 } as const;

/** Decodes the deliveries of one session, and keeps the batches from which further records are likely to come. */
export class HeldBatches {
  readonly #checkCrcs: boolean;
  #batches: Batch[] = [];

  constructor(checkCrcs: boolean) {
    this.#checkCrcs = checkCrcs;
  }

  /** A demand names these batches, so its response must be read with the same list. */
  get list(): Batch[] {
    return this.#batches;
  }

  forget(partition: Omit<shares.HeldBatch, 'baseOffset'>): void {
    this.#batches = this.#batches.filter((batch) => !isOf(batch, partition));
  }

  /**
   * Returns the acquired records, and the acquired offsets that have no record. With ordered keys, the records of a
   * batch are scattered: they arrive in any order, and between those of other batches.
   */
  read(topic: string, result: shares.SharePartitionResult, named: readonly Batch[], isScattered = false): Acquired {
    const place = { topic, partition: result.partition };
    const held = named.filter((batch) => isOf(batch, result));
    const batches = [...result.records.flatMap((bytes) => this.#split(bytes, result, held)), ...held];
    const used = new Set(held);
    const acquired: Acquired = { records: [], gaps: [] };
    const damaged = batches.filter(({ failure }) => failure !== undefined).sort((a, b) => a.baseOffset - b.baseOffset);
    // The header of a damaged batch may be wrong, so the batch accounts for later offsets that no sound batch has.
    const batchOf = (offset: number): Batch | undefined =>
      batches.find((one) => covers(one, offset)) ?? damaged.findLast(({ baseOffset }) => baseOffset <= offset);
    let batch: Batch | undefined;
    for (const delivery of result.acquired) {
      for (let offset = delivery.firstOffset; offset <= delivery.lastOffset; offset++) {
        if (batch === undefined || !covers(batch, offset)) batch = batchOf(offset);
        const content = batch && take(batch, offset);
        if (batch === undefined || (content ?? batch.failure) === undefined) {
          const last = acquired.gaps.at(-1);
          if (last?.lastOffset === offset - 1) last.lastOffset = offset;
          else acquired.gaps.push({ firstOffset: offset, lastOffset: offset, type: ackTypes.gap });
          continue;
        }
        const record = new ConsumerRecord(place, content ?? { ...noContent, offset }, batch.header);
        const undecodable = content ? undefined : errorOf(record, batch);
        acquired.records.push({ record, delivery, undecodable, original: content && batch.original });
        used.delete(batch);
        const hasMore = isScattered
          ? (batch.takenCount ?? 0) < batch.records.size && covers(batch, offset)
          : covers(batch, offset + 1);
        if (hasMore && (isScattered || offset === delivery.lastOffset)) used.add(batch);
      }
    }
    this.forget(result);
    const kept = [...used].slice(isScattered ? 0 : -batchesPerPartition);
    this.#batches = [...this.#batches, ...kept].slice(-batchesMax);
    return acquired;
  }

  #split(bytes: Uint8Array, { topicId, partition }: shares.SharePartitionResult, held: readonly Batch[]): Batch[] {
    const batches: Batch[] = [];
    try {
      let rest = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      for (let size = batchSizeAt(rest, 0); size !== undefined; size = batchSizeAt(rest, 0)) {
        if (size > rest.length || size < batchHeaderBytes) throw new Error('its length is invalid');
        const header = readBatchHeader(rest);
        const { baseOffset, crc } = header;
        const known = held.find((one) => one.baseOffset === baseOffset && one.header.crc === crc);
        batches.push(known ?? { topicId, partition, baseOffset, header, ...this.#decode(rest, header) });
        rest = rest.subarray(size);
      }
    } catch (error) {
      // Apache Kafka may also cut off a last batch, from which nothing was acquired.
      const baseOffset = (batches.at(-1)?.header.lastOffset ?? -1) + 1;
      const failure = error as Error;
      batches.push({ topicId, partition, baseOffset, header: noHeader, records: new Map(), failure });
    }
    return batches;
  }

  #decode(bytes: Buffer, { sizeBytes, crc, isControl }: BatchHeader): Pick<Batch, 'records' | 'original' | 'failure'> {
    const original = new OriginalBatch(bytes.subarray(0, sizeBytes));
    const records = new Map<number, DecodedRecord>();
    try {
      if (this.#checkCrcs && computeBatchCrc(bytes, 0, sizeBytes) !== crc) throw new Error('it fails its checksum');
      if (!isControl) for (const record of decodeRecords(bytes)) records.set(record.offset, record);
      return { records, original };
    } catch (error) {
      return { records, original, failure: error as Error };
    }
  }
}

interface Acquired {
  readonly records: AcquiredRecord[];
  readonly gaps: shares.ShareAcknowledgement[];
}

function take(batch: Batch, offset: number): DecodedRecord | undefined {
  const { records, original, takenCount = 0 } = batch;
  const record = records.get(offset);
  if (record === 'taken') return original?.recordAt(offset);
  if (record === undefined) return undefined;
  records.set(offset, 'taken');
  batch.takenCount = takenCount + 1;
  // All decoded records without headers share one array.
  return record.headers.length > 0 ? record : { ...record, headers: [] };
}

function isOf(batch: Batch, { topicId, partition }: Omit<shares.HeldBatch, 'baseOffset'>): boolean {
  return batch.partition === partition && batch.topicId === topicId;
}

function covers({ baseOffset, header, failure }: Batch, offset: number): boolean {
  return failure === undefined && baseOffset <= offset && offset <= header.lastOffset;
}

function errorOf({ topic, partition, offset }: ConsumerRecord, { failure }: Batch): CorruptRecordError {
  const message = `the batch with offset ${offset} of ${topic}-${partition} cannot be decoded: ${failure?.message}`;
  return new CorruptRecordError(message, { topic, partition, cause: failure });
}
