import type { BatchHeader } from '@naru/record';
import { OffsetIndex, offsetIndexEntryBytes } from './offset-index.ts';
import { TimeIndex, timeIndexEntryBytes } from './time-index.ts';

/** The fields of a batch that its segment needs to index it. */
export type IndexedBatch = Pick<BatchHeader, 'lastOffset' | 'maxTimestampMs' | 'sizeBytes' | 'recordsCount'>;

/** A checksum of the offsets of batches. The modulus is odd, so that every single bit flip changes the sum. */
export function addToOffsetsSum(sum: number, lastOffset: number): number {
  return (sum + (lastOffset % offsetsSumModulus)) % offsetsSumModulus;
}

const offsetsSumModulus = 1_000_000_007;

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
  /** See `addToOffsetsSum`. Undefined unless all batches of the segment were added. */
  offsetsSum: number | undefined;
  /** Whether `maxTimestampMs` has been compared with the batches. A time index file may be stale or corrupt. */
  isMaxTimestampConfirmed: boolean;
  /** The offset of a corrupt batch that ended the scan. The timestamps of the records from there on are unknown. */
  unscannedFrom: number | undefined;
  #bytesSinceEntry = 0;

  constructor(baseOffset: number, loaded?: { readonly offsets: OffsetIndex; readonly times: TimeIndex }) {
    this.offsets = loaded?.offsets ?? new OffsetIndex(baseOffset);
    this.times = loaded?.times ?? new TimeIndex(baseOffset);
    this.nextOffset = baseOffset;
    this.offsetsSum = loaded === undefined ? 0 : undefined;
    this.isMaxTimestampConfirmed = loaded === undefined;
    this.maxTimestampMs = loaded?.times.last?.timestampMs ?? -1;
    this.maxTimestampOffset = loaded?.times.last?.offset ?? -1;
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
    this.sizeBytes += batch.sizeBytes;
    this.nextOffset = batch.lastOffset + 1;
    if (this.offsetsSum !== undefined) this.offsetsSum = addToOffsetsSum(this.offsetsSum, batch.lastOffset);
  }

  /** Called for batches that the loaded indexes already cover. */
  noteTimestamp(batch: IndexedBatch): void {
    // Compaction can leave empty batches, whose timestamp belongs to no record.
    if (batch.maxTimestampMs <= this.maxTimestampMs || batch.recordsCount === 0) return;
    this.maxTimestampMs = batch.maxTimestampMs;
    this.maxTimestampOffset = batch.lastOffset;
  }

  /** Continues loaded indexes after the batches between their last entry and the end of the file were read. */
  resumeAt(end: { readonly sizeBytes: number; readonly nextOffset: number; readonly bytesSinceEntry: number }): void {
    this.offsetsSum = undefined;
    this.isMaxTimestampConfirmed = true;
    this.sizeBytes = end.sizeBytes;
    this.nextOffset = end.nextOffset;
    this.#bytesSinceEntry = end.bytesSinceEntry;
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
