import {
  attributeBits,
  type BatchHeader,
  batchHeaderBytes,
  batchLayout,
  batchLengthPrefixBytes,
  none,
  readBatchHeader,
  updateBatchCrc,
  writeInt16,
  writeInt32,
  writeInt64,
} from './batch-header.ts';
import { type Compression, compress, compressionNumber } from './compression.ts';
import { RecordError } from './errors.ts';
import { sizeOfVarint, sizeOfVarlong, VarintReader, writeVarint, writeVarlong } from './varint.ts';

/**
 * Iterates the lengths, timestamps and offsets of the records of a batch. It skips keys, values and headers, so a
 * leader can afford it for every record. Throws `RecordError` `corrupt` unless the header's number of records fills
 * the content exactly.
 */
export class RecordFrames {
  index = -1;
  /** The time that the record itself states. It is rounded beyond the safe integers. */
  timestampMs: number;
  offsetDelta = -1;
  /** Positions in the content. */
  keyStart = 0;
  end = 0;

  readonly #header: BatchHeader;
  readonly #reader: VarintReader;

  /** `content` is what follows the header, after decompression. */
  constructor(header: BatchHeader, content: Uint8Array) {
    this.timestampMs = header.baseTimestampMs;
    this.#header = header;
    this.#reader = new VarintReader(content);
  }

  next(): boolean {
    const reader = this.#reader;
    const { recordsCount, baseTimestampMs } = this.#header;
    const isComplete = ++this.index >= recordsCount;
    if (isComplete !== (this.end === reader.end)) {
      const found = isComplete ? 'more bytes follow' : `the batch has ${this.index}`;
      throw new RecordError('corrupt', `the header states ${recordsCount} records, but ${found}`);
    }
    if (isComplete) return false;
    reader.position = this.end;
    const size = reader.readVarint();
    this.end = reader.position++ + size;
    this.timestampMs = baseTimestampMs + reader.readRoundedVarlong();
    this.offsetDelta = reader.readVarint();
    this.keyStart = reader.position;
    if (this.end <= this.keyStart || this.end > reader.end) {
      throw new RecordError('corrupt', `a record of ${size} bytes does not fit`);
    }
    return true;
  }
}

/** What the records of a batch say, as opposed to its header. */
export interface RecordsSummary {
  /** Ignores records without a timestamp, and is -1 if there are no others. */
  readonly minTimestampMs: number;
  /** At least -1, as in Kafka. */
  readonly maxTimestampMs: number;
  readonly hasConsecutiveOffsets: boolean;
}

/** Throws `RecordError` as `RecordFrames` does. */
export function summarizeRecords(header: BatchHeader, content: Uint8Array): RecordsSummary {
  let minTimestampMs = none;
  let maxTimestampMs = none;
  let hasConsecutiveOffsets = true;
  for (const frames = new RecordFrames(header, content); frames.next(); ) {
    const { timestampMs } = frames;
    if (timestampMs > maxTimestampMs) maxTimestampMs = timestampMs;
    if (timestampMs !== none && (timestampMs < minTimestampMs || minTimestampMs === none)) minTimestampMs = timestampMs;
    if (frames.offsetDelta !== frames.index) hasConsecutiveOffsets = false;
  }
  return { minTimestampMs, maxTimestampMs, hasConsecutiveOffsets };
}

/**
 * Whether a header contradicts itself, because its largest timestamp is below that of the first record. After a delete
 * horizon was set, the base timestamp is that horizon, and the cleaner has computed the largest timestamp.
 */
export function understatesTimestamp(
  header: Pick<BatchHeader, 'attributes' | 'baseTimestampMs' | 'maxTimestampMs'>,
): boolean {
  const ofBrokers = attributeBits.logAppendTime | attributeBits.deleteHorizon;
  return header.maxTimestampMs < header.baseTimestampMs && (header.attributes & ofBrokers) === 0;
}

/**
 * Encodes a producer's batch again, with consecutive offsets and a base timestamp of at least -1. The records keep
 * their timestamps. Throws `RecordError`.
 */
export function reframeBatch(batch: Uint8Array, content: Uint8Array): Uint8Array {
  const header = readBatchHeader(batch);
  const baseTimestampMs = Math.max(header.baseTimestampMs, none);
  const bodyBytesOf = ({ timestampMs, index, keyStart, end }: RecordFrames): number =>
    1 + sizeOfVarlong(timestampMs - baseTimestampMs) + sizeOfVarint(index) + end - keyStart;
  let length = 0;
  for (const frames = new RecordFrames(header, content); frames.next(); ) {
    length += sizeOfVarint(bodyBytesOf(frames)) + bodyBytesOf(frames);
  }
  const records = Buffer.allocUnsafe(length);
  let at = 0;
  for (const frames = new RecordFrames(header, content); frames.next(); ) {
    at = writeVarint(records, at, bodyBytesOf(frames));
    records[at++] = 0;
    at = writeVarlong(records, at, frames.timestampMs - baseTimestampMs);
    at = writeVarint(records, at, frames.index);
    records.set(content.subarray(frames.keyStart, frames.end), at);
    at += frames.end - frames.keyStart;
  }
  const bytes = Buffer.concat([batch.subarray(0, batchHeaderBytes), compress(header.compression, records)]);
  writeInt32(bytes, batchLayout.batchLength, bytes.length - batchLengthPrefixBytes);
  writeInt64(bytes, batchLayout.baseTimestamp, baseTimestampMs);
  updateBatchCrc(bytes, 0);
  return bytes;
}

/** Returns a batch with the header of `batch` and the uncompressed records `content`. Throws `RecordError`. */
export function recompressBatch(
  batch: Uint8Array,
  content: Uint8Array,
  compression: Compression,
  level?: number,
): Uint8Array {
  const bytes = Buffer.concat([batch.subarray(0, batchHeaderBytes), compress(compression, content, level)]);
  const others = readBatchHeader(batch).attributes & ~attributeBits.compression;
  writeInt16(bytes, batchLayout.attributes, others | compressionNumber(compression));
  writeInt32(bytes, batchLayout.batchLength, bytes.length - batchLengthPrefixBytes);
  updateBatchCrc(bytes, 0);
  return bytes;
}
