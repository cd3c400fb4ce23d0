import {
  attributeBits,
  type BatchHeader,
  batchHeaderBytes,
  batchLayout,
  batchLengthPrefixBytes,
  compress,
  computeBatchCrc,
  decompress,
  RecordError,
  readInt16,
  sizeOfVarint,
  sizeOfVarlong,
  VarintReader,
  varintBytesMax,
  varlongBytesMax,
  writeInt16,
  writeInt32,
  writeInt64,
  writeVarint,
  writeVarlong,
} from '@naru/record';

/** Positions of a record in the decompressed records of its batch. */
interface RecordSpan {
  readonly start: number;
  /** The position after the length field. */
  readonly bodyStart: number;
  /** The position after the attributes, timestamp and offset. The key, value and headers follow. */
  readonly restStart: number;
  readonly end: number;
  readonly timestampMs: number;
  readonly offsetDelta: number;
  readonly key: Uint8Array | null;
  readonly isTombstone: boolean;
}

/** The rules that determine which records compaction retains. */
export interface CleaningRules {
  /** Returns the last offset of the key up to `latestOffset`, or -1 for an unknown key. */
  readonly lastOffsetOf: (key: Uint8Array) => number;
  /** The last offset that the offset map covers. Later records are kept. */
  readonly latestOffset: number;
  readonly nowMs: number;
  readonly deleteRetentionMs: number;
  /** Tombstones and markers are removed this long before their delete horizon. */
  readonly earlyMs?: number;
  /** Whether tombstones are retained even after their delete horizon. */
  readonly keepsAllTombstones?: boolean;
  /** Tombstones and markers from this offset on are retained even after their delete horizon. */
  readonly unsavedFrom?: number | undefined;
  readonly onDecompressed?: OnDecompressed;
}

/** The rules that are plain data, and can be sent to a worker thread. */
export type PlainRules = Omit<CleaningRules, 'lastOffsetOf' | 'onDecompressed'>;

/** Called with the decompressed size of a batch, which can be thousands of times its stored size. */
export type OnDecompressed = (bytes: number) => void;

/**
 * Calls `visit` for every record that has a key. Stops and returns false if `visit` returns false. Throws
 * `RecordError`.
 */
export function visitKeys(
  batch: Uint8Array,
  header: BatchHeader,
  visit: (key: Uint8Array, offset: number) => boolean,
  onDecompressed?: OnDecompressed,
): boolean {
  if (header.isControl || header.recordsCount === 0) return true;
  for (const { key, offsetDelta } of spansOf(recordsOf(batch, header, onDecompressed), header)) {
    if (key !== null && !visit(key, header.baseOffset + offsetDelta)) return false;
  }
  return true;
}

/**
 * Returns the batch without the records that compaction removes, or the same batch if nothing changes. If no record
 * remains, returns undefined, or an empty batch if `mustStay` is set. Offsets, leader epoch, producer fields and codec
 * do not change (L9). The rules follow Kafka's Cleaner.shouldRetainRecord:
 *
 * - A record is removed if there is a later record with the same key.
 * - A record without a key is removed. It was written before the topic was compacted, and no later record can replace
 *   it.
 * - A tombstone is retained until its delete horizon, which is set when its batch is first cleaned (bit 6 of the
 *   attributes; the base timestamp then holds the horizon, KIP-534). This gives consumers time to read from the start
 *   and see that the key was deleted.
 * - `MarkerFilter` handles control batches.
 *
 * Throws `RecordError`.
 */
export function filterBatch(
  batch: Uint8Array,
  header: BatchHeader,
  rules: CleaningRules,
  mustStay: boolean,
): Uint8Array | undefined {
  if (header.isControl) return batch;
  if (header.recordsCount === 0) return withoutRecords(batch, header, mustStay);
  const records = recordsOf(batch, header, rules.onDecompressed);
  const keepsTombstones = !removesTombstones(header, rules);
  const kept: RecordSpan[] = [];
  let hasTombstones = false;
  for (const span of spansOf(records, header)) {
    if (!isKept(span, header.baseOffset + span.offsetDelta, rules, keepsTombstones)) continue;
    hasTombstones ||= span.isTombstone;
    kept.push(span);
  }
  if (kept.length === 0) return withoutRecords(batch, header, mustStay);
  // A tombstone beyond the offset map was not cleaned: older records of its key may still be in the log.
  const needsHorizon = hasTombstones && !hasHorizon(header) && header.lastOffset <= rules.latestOffset;
  if (kept.length === header.recordsCount && !needsHorizon) return batch;
  return rewrite(batch, header, records, kept, needsHorizon ? rules.nowMs + rules.deleteRetentionMs : undefined);
}

/** Returns what remains of a batch whose records are all removed, for example because they were aborted. */
export function withoutRecords(batch: Uint8Array, header: BatchHeader, mustStay: boolean): Uint8Array | undefined {
  if (!mustStay) return undefined;
  return header.recordsCount === 0 ? batch : emptyBatch(batch, header);
}

export function hasHorizon(header: BatchHeader): boolean {
  return (header.attributes & attributeBits.deleteHorizon) !== 0;
}

function hasExpired(header: BatchHeader, rules: PlainRules): boolean {
  const { nowMs, earlyMs = 0, unsavedFrom = Number.POSITIVE_INFINITY } = rules;
  return hasHorizon(header) && header.lastOffset < unsavedFrom && nowMs + earlyMs >= header.baseTimestampMs;
}

/** Whether the delete horizon of a batch has passed, so that `filterBatch` removes its tombstones. */
export function removesTombstones(header: BatchHeader, rules: PlainRules): boolean {
  return hasExpired(header, rules) && !rules.keepsAllTombstones;
}

/**
 * Sets a delete horizon on an obsolete control batch, as for a tombstone. Returns undefined once the horizon has
 * passed.
 */
export function withDeleteHorizon(batch: Uint8Array, header: BatchHeader, rules: PlainRules): Uint8Array | undefined {
  if (hasHorizon(header)) return hasExpired(header, rules) ? undefined : batch;
  const records = recordsOf(batch, header);
  return rewrite(batch, header, records, [...spansOf(records, header)], rules.nowMs + rules.deleteRetentionMs);
}

function isKept(span: RecordSpan, offset: number, rules: CleaningRules, keepsTombstones: boolean): boolean {
  if (offset > rules.latestOffset) return true;
  if (span.key === null || offset < rules.lastOffsetOf(span.key)) return false;
  return !span.isTombstone || keepsTombstones;
}

function recordsOf(batch: Uint8Array, header: BatchHeader, onDecompressed?: OnDecompressed): Uint8Array {
  const records = decompress(header.compression, batch.subarray(batchHeaderBytes, header.sizeBytes));
  if (header.compression !== 'none') onDecompressed?.(records.length);
  return records;
}

function* spansOf(records: Uint8Array, header: BatchHeader): Generator<RecordSpan, void, undefined> {
  const reader = new VarintReader(records);
  let lastDelta = -1;
  for (let left = header.recordsCount; left > 0; left--) {
    const span = readSpan(reader, header);
    if (span.offsetDelta <= lastDelta || span.offsetDelta > header.lastOffsetDelta) {
      throw new RecordError('corrupt', `offset delta ${span.offsetDelta} after ${lastDelta}`);
    }
    lastDelta = span.offsetDelta;
    yield span;
  }
  if (reader.position !== reader.end) throw new RecordError('corrupt', 'there are bytes after the last record');
}

function readSpan(reader: VarintReader, header: BatchHeader): RecordSpan {
  const start = reader.position;
  const size = reader.readVarint();
  const bodyStart = reader.position;
  const end = bodyStart + size;
  if (size < 0 || end > reader.end) throw new RecordError('corrupt', `a record of ${size} bytes does not fit`);
  reader.position++;
  const timestampMs = header.baseTimestampMs + reader.readVarlong();
  const offsetDelta = reader.readVarint();
  const restStart = reader.position;
  const key = readKey(reader, end);
  const isTombstone = reader.readVarint() === -1;
  if (reader.position > end) throw new RecordError('corrupt', 'a record is longer than its length field');
  reader.position = end;
  return { start, bodyStart, restStart, end, timestampMs, offsetDelta, key, isTombstone };
}

function readKey(reader: VarintReader, end: number): Uint8Array | null {
  const length = reader.readVarint();
  if (length === -1) return null;
  const start = reader.position;
  if (length < 0 || start + length > end) throw new RecordError('corrupt', `a key of ${length} bytes does not fit`);
  reader.position = start + length;
  return reader.bytes.subarray(start, start + length);
}

/** Builds a batch of the kept records. With a delete horizon, their timestamps are encoded relative to it. */
function rewrite(
  batch: Uint8Array,
  header: BatchHeader,
  records: Uint8Array,
  kept: readonly RecordSpan[],
  horizonMs: number | undefined,
): Uint8Array {
  const baseTimestampMs = horizonMs ?? header.baseTimestampMs;
  const content = packRecords(records, kept, horizonMs);
  const packed = compress(header.compression, content);
  const bytes = Buffer.allocUnsafe(batchHeaderBytes + packed.length);
  bytes.set(batch.subarray(0, batchHeaderBytes));
  bytes.set(packed, batchHeaderBytes);
  if (horizonMs !== undefined) {
    writeInt16(bytes, batchLayout.attributes, readInt16(bytes, batchLayout.attributes) | attributeBits.deleteHorizon);
  }
  writeInt64(bytes, batchLayout.baseTimestamp, baseTimestampMs);
  if (header.timestampType === 'CreateTime') {
    const maxTimestampMs = kept.reduce((max, span) => Math.max(max, span.timestampMs), -1);
    writeInt64(bytes, batchLayout.maxTimestamp, maxTimestampMs);
  }
  return finished(bytes, kept.length);
}

function packRecords(records: Uint8Array, kept: readonly RecordSpan[], horizonMs: number | undefined): Uint8Array {
  const growth = horizonMs === undefined ? 0 : kept.length * (varlongBytesMax + varintBytesMax);
  const bytes = Buffer.allocUnsafe(kept.reduce((sum, { start, end }) => sum + end - start, growth));
  let at = 0;
  for (const span of kept) {
    const { start, bodyStart, restStart, end, offsetDelta } = span;
    if (horizonMs === undefined) {
      bytes.set(records.subarray(start, end), at);
      at += end - start;
      continue;
    }
    const timestampDelta = span.timestampMs - horizonMs;
    at = writeVarint(bytes, at, 1 + sizeOfVarlong(timestampDelta) + sizeOfVarint(offsetDelta) + end - restStart);
    bytes[at++] = records[bodyStart] as number;
    at = writeVarlong(bytes, at, timestampDelta);
    at = writeVarint(bytes, at, offsetDelta);
    bytes.set(records.subarray(restStart, end), at);
    at += end - restStart;
  }
  return bytes.subarray(0, at);
}

/**
 * Kafka's empty batch (DefaultRecordBatch.writeEmptyHeader): it preserves offsets, leader epoch and sequence numbers.
 */
function emptyBatch(batch: Uint8Array, header: BatchHeader): Uint8Array {
  const bytes = Buffer.from(batch.subarray(0, batchHeaderBytes));
  const dropped = attributeBits.compression | attributeBits.deleteHorizon;
  writeInt16(bytes, batchLayout.attributes, header.attributes & ~dropped);
  writeInt64(bytes, batchLayout.baseTimestamp, header.maxTimestampMs);
  return finished(bytes, 0);
}

function finished(bytes: Uint8Array, recordsCount: number): Uint8Array {
  writeInt32(bytes, batchLayout.batchLength, bytes.length - batchLengthPrefixBytes);
  writeInt32(bytes, batchLayout.recordsCount, recordsCount);
  writeInt32(bytes, batchLayout.crc, computeBatchCrc(bytes, 0, bytes.length));
  return bytes;
}
