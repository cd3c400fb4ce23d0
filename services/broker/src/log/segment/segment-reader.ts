import {
  type BatchHeader,
  batchesOf,
  batchHeaderBytes,
  batchSizeAt,
  DecodeBudget,
  decodedBatchBytesMax,
  elementBytes,
  RecordError,
  RecordReader,
  summarizeRecords,
  validateBatch,
} from '@naru/record';
import { releaseBytes, type TurnScheduler, takeBytes } from '@naru/runtime';
import type { DamagedBatch, FetchedBatches, LogDamage, TimestampOffset } from '../log-types.ts';
import { discontinuity, storedBatchBytesMax } from './batch-scan.ts';
import { logSuffix, type Segment } from './segment.ts';

/** Extra bytes to read, because the requested batch can be about one index interval after the indexed batch. */
const leadBytes = 8 * 1024;
/** The minimum size of a read, so that one read skips many batches even for a consumer with tiny limits. */
const readBytesMin = 64 * 1024;

/**
 * Reads complete batches from a segment file, starting with the batch that contains `offset`, or with the next batch if
 * compaction has removed that offset. Checks the CRC of every batch before serving it (L4). The CRC does not cover the
 * leader epoch, and a follower would keep a corrupt epoch permanently, so the epoch is compared with `epochOf` if that
 * is given. `offset` must be below the end of the segment. The records are retained for the caller.
 */
export async function readBatches(
  segment: Segment,
  offset: number,
  maxBytes: number,
  upTo: number,
  epochOf: EpochOf = unknownEpoch,
): Promise<FetchedBatches | DamagedBatch> {
  const { offsets } = await segment.content();
  const found = await readFrom(segment, offsets.positionFor(offset), { offset, maxBytes, upTo, epochOf });
  if (found.kind === 'batches' || offsets.isEmpty) return found;
  // A corrupt index has the same symptoms as a corrupt batch, but does not count as damage. Rebuild the index and read
  // again.
  await segment.rebuildIndexes();
  const { offsets: rebuilt } = await segment.content();
  return readFrom(segment, rebuilt.positionFor(offset), { offset, maxBytes, upTo, epochOf });
}

/** Returns the leader epoch of an offset; -1 when it is unknown. */
type EpochOf = (offset: number) => number;

const unknownEpoch: EpochOf = () => -1;

interface ReadRequest {
  readonly offset: number;
  readonly maxBytes: number;
  readonly upTo: number;
  readonly epochOf: EpochOf;
}

async function readFrom(segment: Segment, start: number, request: ReadRequest): Promise<FetchedBatches | DamagedBatch> {
  const { offset, maxBytes } = request;
  const file = await segment.file();
  const end = segment.sizeBytes;
  let position = start;
  let expected = start === 0 ? segment.baseOffset : undefined;
  let neededBytes = Math.max(maxBytes + leadBytes, readBytesMin);
  for (;;) {
    const length = Math.min(end - position, neededBytes);
    const bytes = await file.read(position, length, takeBytes(length));
    if (bytes.length < length) return damaged(segment, offset, position, `the file has fewer than ${end} bytes`);
    // The batch at an indexed position ends at or below the offset. If it starts above it, the index is wrong.
    const isIndexed = position === start && start > 0;
    const skip = skipTo(bytes, offset, { mayHaveGaps: segment.mayHaveGaps, isIndexed, expected });
    if (skip.kind === 'bad') return damaged(segment, offset, position + skip.at, skip.reason);
    if (skip.kind === 'found') return collect(segment, bytes, { ...request, position, at: skip.at });
    releaseBytes(bytes);
    position += skip.at;
    expected = skip.expected;
    if (position + skip.bytes > end)
      return damaged(segment, offset, position, 'a batch extends beyond the end of the segment');
    // The next read either covers the batch at which this read stopped, or starts after that batch.
    if (skip.isWanted) neededBytes = Math.max(skip.bytes, maxBytes);
    else position += skip.bytes;
  }
}

type Skip =
  /** The bytes hold the complete batch that contains the offset, or else the next batch. */
  | { readonly kind: 'found'; readonly at: number }
  /**
   * The bytes end inside the batch at `at` or inside its header. `bytes` is the size needed to read or skip the batch.
   * `expected` is the base offset of the batch at which the next read starts.
   */
  | {
      readonly kind: 'more';
      readonly at: number;
      readonly bytes: number;
      readonly isWanted: boolean;
      readonly expected: number | undefined;
    }
  | { readonly kind: 'bad'; readonly at: number; readonly reason: string };

/**
 * Finds the first batch that does not end below `offset`, from headers alone. The offsets must continue from
 * `expected`: a batch with a corrupt base offset may still contain `offset`, and its records would be shifted.
 */
function skipTo(
  bytes: Uint8Array,
  offset: number,
  from: { readonly mayHaveGaps: boolean; readonly isIndexed: boolean; readonly expected: number | undefined },
): Skip {
  const { mayHaveGaps, isIndexed } = from;
  let { expected } = from;
  let at = 0;
  for (;;) {
    if (at + batchHeaderBytes > bytes.length)
      return { kind: 'more', at, bytes: batchHeaderBytes, isWanted: true, expected };
    const size = batchSizeAt(bytes, at) as number;
    if (size < batchHeaderBytes || size > storedBatchBytesMax) {
      return { kind: 'bad', at, reason: `invalid batch size ${size}` };
    }
    const range = offsetsAt(bytes, at);
    if (range === undefined) return { kind: 'bad', at, reason: 'invalid batch header' };
    if (range.baseOffset > offset && !mayHaveGaps) {
      return { kind: 'bad', at, reason: `offset ${offset} is missing before ${range.baseOffset}` };
    }
    if (isIndexed && at === 0 && range.lastOffset > offset) {
      return { kind: 'bad', at, reason: `the indexed batch ends at ${range.lastOffset}, above ${offset}` };
    }
    const gap = discontinuity(range.baseOffset, expected ?? range.baseOffset, mayHaveGaps);
    if (gap !== undefined) return { kind: 'bad', at, reason: gap };
    const isWanted = range.lastOffset >= offset;
    if (!isWanted) expected = range.lastOffset + 1;
    if (at + size > bytes.length) return { kind: 'more', at, bytes: size, isWanted, expected };
    if (isWanted) return { kind: 'found', at };
    at += size;
  }
}

function offsetsAt(bytes: Uint8Array, at: number): { baseOffset: number; lastOffset: number } | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, batchHeaderBytes);
  const baseOffset = Number(view.getBigInt64(0));
  const delta = view.getInt32(23);
  return delta < 0 || baseOffset < 0 ? undefined : { baseOffset, lastOffset: baseOffset + delta };
}

/** Validates the batches from `at` onwards and returns as many as fit, but always the first batch (KIP-74). */
function collect(
  segment: Segment,
  bytes: Uint8Array,
  request: ReadRequest & { readonly position: number; readonly at: number },
): FetchedBatches | DamagedBatch {
  const start = request.at;
  let { at } = request;
  let firstOffset = request.offset;
  let nextOffset = request.offset;
  while (at < bytes.length) {
    const isFirst = at === start;
    const size = batchSizeAt(bytes, at);
    if (!isFirst && (size === undefined || at + size > bytes.length || at + size - start > request.maxBytes)) break;
    const validation = validateBatch(bytes, at, { maxBatchBytes: storedBatchBytesMax, source: 'log' });
    const reason =
      validation.kind === 'invalid'
        ? validation.message
        : (wrongEpoch(validation.header, request.epochOf) ??
          (isFirst ? undefined : discontinuity(validation.header.baseOffset, nextOffset, segment.mayHaveGaps)));
    if (reason !== undefined) {
      // The valid batches before the corrupt batch can be served. The next read starts at the corrupt batch.
      if (!isFirst) break;
      return damaged(segment, request.offset, request.position + at, reason);
    }
    const { header } = validation as { header: BatchHeader };
    if (header.lastOffset >= request.upTo) break;
    if (isFirst) firstOffset = header.baseOffset;
    nextOffset = header.lastOffset + 1;
    at += header.sizeBytes;
  }
  const records = at === start ? [] : [bytes.subarray(start, at)];
  return { kind: 'batches', records, sizeBytes: at - start, firstOffset, nextOffset };
}

function wrongEpoch({ baseOffset, partitionLeaderEpoch }: BatchHeader, epochOf: EpochOf): string | undefined {
  const epoch = epochOf(baseOffset);
  if (epoch < 0 || epoch === partitionLeaderEpoch) return undefined;
  return `the batch has leader epoch ${partitionLeaderEpoch} instead of ${epoch}`;
}

function damaged(segment: Segment, offset: number, position: number, reason: string): DamagedBatch {
  const damage: LogDamage = { offset, file: segment.path(logSuffix), position, reason };
  return { kind: 'damaged', damage };
}

/** Selects the first record, from `fromOffset` on, whose timestamp is at least `timestampMs`. */
export interface TimestampTarget {
  readonly timestampMs: number;
  readonly fromOffset: number;
  /** Selects batches that are decoded although their headers indicate no match. */
  readonly alsoDecodes?: (header: BatchHeader) => boolean;
}

/** Searches the segment from the batch that contains the offset `start`. Concurrent searches take turns to decode. */
export async function findTimestamp(
  segment: Segment,
  target: TimestampTarget,
  start: number,
  scheduler: TurnScheduler,
): Promise<TimestampOffset | DamagedBatch | undefined> {
  const budget = new DecodeBudget(decodedBatchBytesMax / 4);
  for (let offset = start; offset < segment.nextOffset; ) {
    const result = await readBatches(segment, offset, readBytesMin, Number.MAX_SAFE_INTEGER);
    if (result.kind === 'damaged') return result;
    const [bytes] = result.records;
    if (bytes === undefined) return undefined;
    for (const { header } of batchesOf(bytes)) segment.noteHeader(header);
    const found = await scheduler.step(() => findInBatches(bytes, target, budget));
    releaseBytes(bytes);
    if (found !== undefined) return found;
    offset = result.nextOffset;
  }
  return undefined;
}

/**
 * Decodes only batches whose header indicates a match. Once the budget is exhausted, returns the first offset of such a
 * batch instead. A consumer that starts there may receive earlier records, but misses none.
 */
export function findInBatches(
  bytes: Uint8Array,
  { timestampMs, fromOffset, alsoDecodes }: TimestampTarget,
  budget: DecodeBudget,
): TimestampOffset | undefined {
  for (const { header, bytes: batch } of batchesOf(bytes)) {
    if (header.maxTimestampMs < timestampMs && !alsoDecodes?.(header)) continue;
    if (budget.isSpent) return headerMatch(header, timestampMs, fromOffset);
    try {
      const reader = new RecordReader(batch, budget);
      while (reader.next()) {
        if (reader.timestampMs >= timestampMs && reader.offset >= fromOffset) {
          return { offset: reader.offset, timestampMs: reader.timestampMs, leaderEpoch: header.partitionLeaderEpoch };
        }
      }
    } catch (error) {
      // The client encoded the records incorrectly, they are too large, or their codec is unavailable. Fall back to the
      // batch header.
      if (!(error instanceof RecordError)) throw error;
      return headerMatch(header, timestampMs, fromOffset);
    }
  }
  return undefined;
}

function headerMatch(header: BatchHeader, timestampMs: number, fromOffset: number): TimestampOffset {
  return {
    offset: Math.max(header.baseOffset, fromOffset),
    timestampMs: Math.max(header.maxTimestampMs, Math.floor(timestampMs)),
    leaderEpoch: header.partitionLeaderEpoch,
  };
}

/** The true largest timestamp of a batch, or undefined if its records cannot be decoded. */
export function decodeMaxTimestamp(header: BatchHeader, batch: Uint8Array, budget: DecodeBudget): number | undefined {
  try {
    const content = budget.decompress(
      header.compression,
      batch.subarray(batchHeaderBytes),
      budget.limitFor(batch.length),
    );
    budget.spentBytes += header.recordsCount * elementBytes;
    return Math.min(summarizeRecords(header, content).maxTimestampMs, Number.MAX_SAFE_INTEGER - 1);
  } catch (error) {
    if (error instanceof RecordError) return undefined;
    throw error;
  }
}
