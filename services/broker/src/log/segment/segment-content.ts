import type { BatchHeader } from '@naru/record';
import type { SegmentExtent } from '../state/facts.ts';
import { OffsetIndex, offsetIndexEntryBytes } from './offset-index.ts';
import { TimeIndex, timeIndexEntryBytes } from './time-index.ts';

/** The fields of a batch that its segment needs to index it. */
export type IndexedBatch = Pick<BatchHeader, 'lastOffset' | 'maxTimestampMs' | 'sizeBytes' | 'recordsCount' | 'crc'>;

/** A checksum of one field of many batches. The modulus is odd, so that every single bit flip changes the sum. */
export function addToSum(sum: number, value: number): number {
  return (sum + (value % sumModulus)) % sumModulus;
}

const sumModulus = 1_000_000_007;

/** The indexes of a segment, with the counters that determine their next entries. */
export class SegmentContent {
  readonly offsets: OffsetIndex;
  readonly times: TimeIndex;
  /** Size of the complete batches that were added. */
  sizeBytes = 0;
  /** Offset after the last batch. */
  nextOffset: number;
  /** Largest timestamp of the first batch; -1 without batches. */
  firstTimestampMs = -1;
  maxTimestampMs = -1;
  /** Last offset of the first batch with `maxTimestampMs`. */
  maxTimestampOffset = -1;
  /** Whether `maxTimestampMs` has been compared with the batches. A time index file may be stale or corrupt. */
  isMaxTimestampConfirmed: boolean;
  /** The offset of a corrupt batch that ended the scan. The timestamps of the records from there on are unknown. */
  unscannedFrom: number | undefined;
  #bytesSinceEntry = 0;
  #lastPosition = 0;
  #lastCrc = 0;
  /** Undefined unless they cover all batches of the segment. */
  #offsetsSum: number | undefined;
  #crcSum: number | undefined;

  constructor(baseOffset: number, loaded?: { readonly offsets: OffsetIndex; readonly times: TimeIndex }) {
    this.offsets = loaded?.offsets ?? new OffsetIndex(baseOffset);
    this.times = loaded?.times ?? new TimeIndex(baseOffset);
    this.nextOffset = baseOffset;
    this.#offsetsSum = this.#crcSum = loaded === undefined ? 0 : undefined;
    this.isMaxTimestampConfirmed = loaded === undefined;
    this.maxTimestampMs = loaded?.times.last?.timestampMs ?? -1;
    this.maxTimestampOffset = loaded?.times.last?.offset ?? -1;
  }

  get extent(): SegmentExtent {
    return {
      bytes: this.sizeBytes,
      endOffset: this.nextOffset,
      lastPosition: this.#lastPosition,
      lastCrc: this.#lastCrc,
      offsetsSum: this.#offsetsSum,
      crcSum: this.#crcSum,
    };
  }

  /** Counts and indexes the next batch, as Kafka does (LogSegment.append). */
  add(batch: IndexedBatch, indexIntervalBytes: number): void {
    this.noteTimestamp(batch);
    if (this.sizeBytes === 0) this.firstTimestampMs = batch.maxTimestampMs;
    if (this.#bytesSinceEntry > indexIntervalBytes) {
      this.offsets.append(batch.lastOffset, this.sizeBytes);
      this.times.maybeAppend(this.maxTimestampMs, this.maxTimestampOffset);
      this.#bytesSinceEntry = 0;
    }
    this.#bytesSinceEntry += batch.sizeBytes;
    this.#lastPosition = this.sizeBytes;
    this.#lastCrc = batch.crc;
    this.sizeBytes += batch.sizeBytes;
    this.nextOffset = batch.lastOffset + 1;
    if (this.#offsetsSum !== undefined) this.#offsetsSum = addToSum(this.#offsetsSum, batch.lastOffset);
    if (this.#crcSum !== undefined) this.#crcSum = addToSum(this.#crcSum, batch.crc);
  }

  /** Called for batches that the loaded indexes already cover. */
  noteTimestamp(batch: IndexedBatch): void {
    // Compaction can leave empty batches, whose timestamp belongs to no record.
    if (batch.maxTimestampMs <= this.maxTimestampMs || batch.recordsCount === 0) return;
    this.maxTimestampMs = batch.maxTimestampMs;
    this.maxTimestampOffset = batch.lastOffset;
  }

  /** Continues loaded indexes after the batches between their last entry and the end of the file were read. */
  resumeAt(end: SegmentExtent, bytesSinceEntry: number): void {
    this.#offsetsSum = end.offsetsSum;
    this.#crcSum = end.crcSum;
    this.isMaxTimestampConfirmed = true;
    this.sizeBytes = end.bytes;
    this.nextOffset = end.endOffset;
    this.#lastPosition = end.lastPosition;
    this.#lastCrc = end.lastCrc;
    this.#bytesSinceEntry = bytesSinceEntry;
  }

  /** The last entry of a sealed time index is the segment's largest timestamp. */
  finish(): void {
    this.times.maybeAppend(this.maxTimestampMs, this.maxTimestampOffset);
  }

  /** Whether one more entry fits into both indexes. */
  hasIndexRoom(indexBytesMax: number): boolean {
    return (
      this.offsets.sizeBytes + offsetIndexEntryBytes <= indexBytesMax &&
      this.times.sizeBytes + timeIndexEntryBytes <= indexBytesMax
    );
  }
}
