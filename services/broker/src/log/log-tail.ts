import { batchLayout, readInt32, readInt64 } from '@naru/record';
import {
  type ByteLimit,
  binarySearch,
  currentBytes,
  Fifo,
  joinBytes,
  releaseBytes,
  retainAll,
  retainBytes,
  takeBytes,
} from '@naru/runtime';
import type { LogMemory } from './log-memory.ts';
import type { FetchedBatches } from './log-types.ts';

/**
 * Batches smaller than this are copied if their network buffer is more than twice their size. Otherwise they would keep
 * the whole buffer in memory.
 */
const copiedBytesMax = 8 * 1024;
/**
 * Runs of batches whose average size is below this are concatenated. Otherwise each run costs a chunk on the wire and
 * an object in the reader.
 */
const joinedBytesMax = 4 * 1024;
const noBytes = new Uint8Array(0);
/**
 * Small copies share buffers of this size, because the overhead of a separate buffer exceeds their size. The copies in
 * one buffer are added and evicted at about the same time.
 */
const slabBytes = 32 * 1024;
/** A part of a larger request is copied, because it would keep the whole request in memory until it is evicted. */
const retainedBytesMax = 16 * 1024 * 1024;
/** The memory overhead of an entry. */
const entryOverheadBytes = 120;

interface TailEntry {
  readonly tail: LogTail;
  readonly baseOffset: number;
  readonly nextOffset: number;
  /**
   * Empty once the entry has been evicted, because the entry may remain in the queue for a while and must not retain
   * its memory.
   */
  bytes: Uint8Array;
  isDropped: boolean;
}

/**
 * The memory in which all logs of a broker cache their newest batches. The oldest batches across all logs are evicted
 * first, so a busy partition keeps many batches and an idle partition releases its memory.
 */
export class TailBudget {
  readonly #bytesMax: ByteLimit;
  readonly #memory: Pick<LogMemory, 'cachedBatchesMax'> | undefined;
  #usedBytes = 0;
  readonly #queue = new Fifo<TailEntry>();
  #slab: Uint8Array = noBytes;
  #slabUsed = 0;

  constructor(bytesMax: ByteLimit, memory?: Pick<LogMemory, 'cachedBatchesMax'>) {
    this.#memory = memory;
    this.#bytesMax = bytesMax;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  copyOf(bytes: Uint8Array): Uint8Array {
    if (this.#slabUsed + bytes.length > this.#slab.length) {
      releaseBytes(this.#slab);
      this.#slab = takeBytes(slabBytes);
      this.#slabUsed = 0;
    }
    const copy = this.#slab.subarray(this.#slabUsed, this.#slabUsed + bytes.length);
    this.#slabUsed += bytes.length;
    copy.set(bytes);
    return copy;
  }

  admit(entry: TailEntry): void {
    this.#queue.push(entry);
    this.#usedBytes += entry.bytes.length + entryOverheadBytes;
    const countMax = this.#memory?.cachedBatchesMax ?? Number.POSITIVE_INFINITY;
    for (let oldest = this.#queue.first; oldest !== undefined; oldest = this.#queue.first) {
      if (!oldest.isDropped) {
        if (this.#usedBytes <= currentBytes(this.#bytesMax) && this.#queue.length <= countMax) return;
        oldest.tail.dropOldest(oldest);
      }
      this.#queue.shift();
    }
  }

  /** Called by the tail exactly once for every entry that it drops. */
  release(entry: TailEntry): void {
    entry.isDropped = true;
    this.#usedBytes -= entry.bytes.length + entryOverheadBytes;
    releaseBytes(entry.bytes);
    entry.bytes = noBytes;
  }
}

/**
 * An in-memory cache of the newest batches of a leader: a contiguous range that ends at the log end offset. It serves
 * followers, and consumers at the end of the log, without a disk read. Most batches are not copied.
 */
export class LogTail {
  readonly #budget: TailBudget;
  readonly #entries = new Fifo<TailEntry>();

  constructor(budget: TailBudget) {
    this.#budget = budget;
  }

  /** First offset in memory; undefined when there is none. */
  get startOffset(): number | undefined {
    return this.#entries.first?.baseOffset;
  }

  get #nextOffset(): number | undefined {
    return this.#entries.last?.nextOffset;
  }

  /** Retains complete batches that were just appended. The bytes must not change afterwards. */
  push(baseOffset: number, nextOffset: number, bytes: Uint8Array): void {
    // A truncation drops whole entries, even if part of an entry remains in the log. That part is only on disk, and a
    // read from memory must not skip it.
    if (this.#nextOffset !== undefined && this.#nextOffset !== baseOffset) this.clear();
    const isPart = bytes.buffer.byteLength > 2 * bytes.length;
    let kept = isPart && bytes.length < copiedBytesMax ? this.#budget.copyOf(bytes) : bytes;
    if (isPart && kept.buffer.byteLength > retainedBytesMax) kept = joinBytes([bytes]);
    else retainBytes(kept);
    const entry: TailEntry = { tail: this, baseOffset, nextOffset, bytes: kept, isDropped: false };
    this.#entries.push(entry);
    this.#budget.admit(entry);
  }

  /** Returns undefined when `offset` is not in memory. The records are retained for the caller. */
  read(offset: number, maxBytes: number, upTo: number): FetchedBatches | undefined {
    const first = this.#find(offset);
    if (first === undefined) return undefined;
    const records: Uint8Array[] = [];
    let sizeBytes = 0;
    let firstOffset = offset;
    let nextOffset = offset;
    for (let i = first; i < this.#entries.length; i++) {
      const entry = this.#entries.at(i);
      const room = maxBytes - sizeBytes;
      const isWhole = entry.baseOffset >= offset && entry.nextOffset <= upTo && entry.bytes.length <= room;
      const part = isWhole
        ? { bytes: entry.bytes, nextOffset: entry.nextOffset, firstOffset: entry.baseOffset }
        : batchesBetween(entry.bytes, offset, upTo, room, records.length === 0);
      if (part === undefined) break;
      if (records.length === 0) firstOffset = part.firstOffset;
      records.push(part.bytes);
      sizeBytes += part.bytes.length;
      nextOffset = part.nextOffset;
      if (nextOffset < entry.nextOffset) break;
    }
    const areSmall = records.length > 1 && sizeBytes / records.length < joinedBytesMax;
    if (!areSmall) retainAll(records);
    return {
      kind: 'batches',
      records: areSmall ? [joinBytes(records)] : records,
      sizeBytes,
      firstOffset,
      nextOffset,
    };
  }

  /** Drops entries that end above `offset`. */
  truncateTo(offset: number): void {
    for (
      let newest = this.#entries.last;
      newest !== undefined && newest.nextOffset > offset;
      newest = this.#entries.last
    ) {
      this.#entries.pop();
      this.#budget.release(newest);
    }
  }

  /**
   * Drops entries that end at or below `offset`, because their records were deleted or cleaned. Records that the
   * cleaner removed must not be served from memory.
   */
  dropBelow(offset: number): void {
    for (let oldest = this.#entries.first; oldest !== undefined; oldest = this.#entries.first) {
      if (oldest.nextOffset > offset) return;
      this.dropOldest(oldest);
    }
  }

  clear(): void {
    if (this.#entries.length === 0) return;
    for (const entry of this.#entries) this.#budget.release(entry);
    this.#entries.clear();
  }

  /**
   * Called by the budget for the oldest entry of all logs. All tails drop their entries in the order in which they were
   * added.
   */
  dropOldest(entry: TailEntry): void {
    if (this.#entries.first !== entry) return;
    this.#entries.shift();
    this.#budget.release(entry);
  }

  /** Index of the entry that contains `offset`. */
  #find(offset: number): number | undefined {
    const entries = this.#entries;
    if (entries.length === 0 || offset < entries.at(0).baseOffset) return undefined;
    const index = binarySearch(entries.length, (i) => entries.at(i).nextOffset > offset);
    return index === entries.length ? undefined : index;
  }
}

interface BatchRun {
  readonly bytes: Uint8Array;
  readonly firstOffset: number;
  readonly nextOffset: number;
}

/**
 * Returns the complete batches in `bytes` that contain offsets from `offset` onwards, end below `upTo` and fit into
 * `maxBytes`. With `isFirst`, the first batch is returned even if it does not fit (KIP-74). Returns undefined if no
 * batch qualifies. `bytes` must hold valid batches.
 */
export function batchesBetween(
  bytes: Uint8Array,
  offset: number,
  upTo: number,
  maxBytes: number,
  isFirst: boolean,
): BatchRun | undefined {
  let start = -1;
  let position = 0;
  let firstOffset = offset;
  let nextOffset = offset;
  while (position < bytes.length) {
    const baseOffset = readInt64(bytes, position);
    const size = 12 + readInt32(bytes, position + batchLayout.batchLength);
    const lastOffset = baseOffset + readInt32(bytes, position + batchLayout.lastOffsetDelta);
    if (lastOffset >= upTo) break;
    if (start === -1 && lastOffset >= offset) {
      if (size > maxBytes && !isFirst) return undefined;
      start = position;
      firstOffset = baseOffset;
    } else if (start !== -1 && position + size - start > maxBytes) break;
    position += size;
    nextOffset = lastOffset + 1;
  }
  return start === -1 ? undefined : { bytes: bytes.subarray(start, position), firstOffset, nextOffset };
}

/** The result of a read at the end of the readable part. */
export function emptyReadAt(offset: number): FetchedBatches {
  return { kind: 'batches', records: [], sizeBytes: 0, firstOffset: offset, nextOffset: offset };
}
