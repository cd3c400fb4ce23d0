import {
  attributeBits,
  type BatchHeader,
  batchHeaderBytes,
  batchSizeAt,
  readBatchHeader,
  validateBatch,
} from '@naru/record';
import type { DiskFile } from '@naru/runtime';
import { UnreadableError } from '../log-errors.ts';
import { ReadBuffer } from './read-buffer.ts';

/** The size of one read during a scan. */
const chunkBytes = 1024 * 1024;
/** No stored batch is larger. A larger length is corrupt and must not make a read reserve memory. */
export const storedBatchBytesMax = 512 * 1024 * 1024;
/** How far above the expected offset a batch may be to count as valid in the search after damage. */
const offsetWindow = 0x7fffffff;

export interface BadBatch {
  readonly position: number;
  /** The expected base offset of the batch. */
  readonly offset: number;
  readonly reason: string;
  /** The bytes could not be read, so they may be a valid batch. */
  readonly isUnreadable?: true;
  /** The batch is valid, but its offset cannot follow the previous batch. */
  readonly isMisplaced?: true;
}

export interface ScanResult {
  /** Position and offset after the last valid batch. */
  readonly position: number;
  readonly nextOffset: number;
  /** The batch at which the scan stopped; undefined when it reached the end. */
  readonly bad: BadBatch | undefined;
}

/** A window that moves forward over a file, so that a scan needs few, large reads. */
class FileWindow {
  readonly #file: DiskFile;
  readonly end: number;
  readonly #buffer = new ReadBuffer();
  #bytes: Uint8Array = new Uint8Array(0);
  #start = 0;
  /** Set if a read has failed. The window is then empty. */
  error: UnreadableError | undefined;

  constructor(file: DiskFile, end: number) {
    this.#file = file;
    this.end = end;
  }

  /** Returns `length` bytes at `position`, fewer at the end of the file, or undefined if they must be read first. */
  at(position: number, length: number): Uint8Array | undefined {
    const from = position - this.#start;
    const to = from + Math.max(0, Math.min(length, this.end - position));
    return from < 0 || to > this.#bytes.length ? undefined : this.#bytes.subarray(from, to);
  }

  /** Like `at`, but moves the window to `position`, which invalidates all earlier results. */
  async read(position: number, length: number): Promise<Uint8Array> {
    const readBytes = Math.min(Math.max(length, chunkBytes), this.end - position);
    this.#bytes = await this.#buffer.read(this.#file, position, readBytes).catch((error: unknown) => {
      if (!(error instanceof UnreadableError)) throw error;
      this.error = error;
      return new Uint8Array(0);
    });
    this.#start = position;
    return this.#bytes.subarray(0, length);
  }
}

/**
 * Reads the batches of a file from `position` onwards, none of which may start below `offset`. Checks the length and
 * CRC of each batch, and that offsets are consecutive, except where compaction may have left gaps (L1, L4). Stops at
 * the first invalid batch, or when `visit` returns a reason. The bytes of a batch are valid only during its visit.
 */
export async function scanBatches(
  file: DiskFile,
  from: {
    readonly position: number;
    readonly offset: number;
    readonly end?: number;
    readonly mayHaveGaps: boolean;
  },
  visit: (header: BatchHeader, position: number, batch: Uint8Array) => string | undefined,
): Promise<ScanResult> {
  const window = new FileWindow(file, from.end ?? file.size);
  let { position, offset } = from;
  while (position < window.end) {
    const stop = (reason: string, kind?: Pick<BadBatch, 'isUnreadable' | 'isMisplaced'>): ScanResult => ({
      position,
      nextOffset: offset,
      bad: { position, offset, reason, ...kind },
    });
    const size =
      batchSizeAt(window.at(position, batchHeaderBytes) ?? (await window.read(position, batchHeaderBytes)), 0) ?? 0;
    if (size > storedBatchBytesMax) return stop(`invalid batch size ${size}`);
    const length = Math.max(size, batchHeaderBytes);
    const batch = window.at(position, length) ?? (await window.read(position, length));
    if (window.error) return stop(window.error.message, { isUnreadable: true });
    const validation = validateBatch(batch, 0, anyStoredBatch);
    if (validation.kind === 'invalid') return stop(validation.message);
    const { header } = validation;
    const gap = discontinuity(header.baseOffset, offset, from.mayHaveGaps);
    if (gap !== undefined) return stop(gap, { isMisplaced: true });
    const objection = visit(header, position, batch);
    if (objection !== undefined) return stop(objection);
    position += header.sizeBytes;
    offset = header.lastOffset + 1;
  }
  return { position, nextOffset: offset, bad: undefined };
}

/**
 * Returns why a batch with `baseOffset` cannot follow a batch that ended before `expected` (L1); undefined when it can.
 */
export function discontinuity(baseOffset: number, expected: number, mayHaveGaps: boolean): string | undefined {
  if (baseOffset === expected || (mayHaveGaps && baseOffset > expected)) return undefined;
  return `the batch has offset ${baseOffset} instead of ${expected}`;
}

/** Whether compaction has left a batch as its producer wrote it, so that all replicas that have it have these bytes. */
export function isOriginal({ recordsCount, lastOffsetDelta, attributes }: BatchHeader): boolean {
  return recordsCount === lastOffsetDelta + 1 && (attributes & attributeBits.deleteHorizon) === 0;
}

const anyStoredBatch = { maxBatchBytes: storedBatchBytesMax, source: 'log' } as const;

/**
 * Searches for a valid batch with an offset of at least `offset`, from `position` on. If there is one, the invalid
 * bytes before it are damage in the middle of the log; otherwise they are a torn tail (row 57). Every position is
 * tried, because a corrupt length does not show where the next batch starts.
 */
export async function hasValidBatchAfter(file: DiskFile, position: number, offset: number): Promise<boolean> {
  return (await findValidBatch(file, position, offset)) !== undefined;
}

/** Returns the position of that batch. If a part of the file is unreadable, returns the position after that part. */
export async function findValidBatch(file: DiskFile, position: number, offset: number): Promise<number | undefined> {
  const window = new FileWindow(file, file.size);
  for (let at = position; at + batchHeaderBytes <= window.end; ) {
    const bytes = window.at(at, chunkBytes) ?? (await window.read(at, chunkBytes));
    if (window.error) return at + chunkBytes;
    const last = bytes.length - batchHeaderBytes;
    for (let i = 0; i <= last; i++) {
      // Cheap checks first: the magic byte, and the highest byte of a plausible length.
      if (bytes[i + 16] !== 2 || (bytes[i + 8] as number) >= 0x20) continue;
      if (!looksLikeBatch(bytes, i, offset, window.end - at - i)) continue;
      const size = batchSizeAt(bytes, i) as number;
      const batch = await file.read(at + i, size);
      if (validateBatch(batch, 0, anyStoredBatch).kind === 'valid') return at + i;
    }
    at += last + 1;
  }
  return undefined;
}

function looksLikeBatch(bytes: Uint8Array, at: number, offset: number, left: number): boolean {
  const size = batchSizeAt(bytes, at) as number;
  if (size < batchHeaderBytes || size > left) return false;
  // An unknown codec would make the header unreadable. No stored batch has one.
  if (((bytes[at + 22] as number) & 0x07) > 4) return false;
  const { baseOffset } = readBatchHeader(bytes, at);
  return baseOffset >= offset && baseOffset <= offset + offsetWindow;
}
