import type { shares } from '@naru/rpc';
import { retainBytes } from '@naru/runtime';
import type { BatchCache, CachedBatch } from './batch-cache.ts';
import { type Holder, type Span, sizeOf } from './core/ranges.ts';
import type { Now, Offer, ShareState } from './core/share-state.ts';
import { bodyBytesOf, CutBatch, framingBytes } from './excerpts/cut-batch.ts';
import type { Excerpt, ExcerptCache } from './excerpts/excerpt-cache.ts';
import type { PlainRecords } from './excerpts/read-excerpt.ts';

/** What remains of a member's demand while its response is filled from several partitions. */
export interface Room {
  records: number;
  bytes: number;
  /** Limits the decoding and encoding of ordered jobs, which takes about as long as copying this many bytes. */
  workBytes: number;
  isEmpty: boolean;
  readonly refusesSuspect: boolean;
  readonly prefersNew: boolean | undefined;
  /** Set if the last batch may exceed `records`. A range ends with the batch in which it reaches this size. */
  readonly batchSize: number | undefined;
}

export interface Receiver extends Holder {
  /** The bytes that the member may receive in whole batches of ordered jobs. Each job that it receives adds to them. */
  creditBytes: number;
}

export const workBytesMax: number = 4 * 1_048_576;
export const firstCreditBytes = 20_000;
const creditBytesMax = 4 * 1_048_576;
/** For each stored byte of a job. Whole batches thus continue only while the member runs most of their jobs. */
const earnings = { whole: 1.25, cut: 0.125 } as const;
/** Compressing a byte takes as long as copying this many. */
const compressionWork = 8;
/** A worker keeps 32 batches, so it is likely to keep one that supplies this share of the jobs. */
const keptShareMin = 1 / 16;

/**
 * Acquires the records of one partition for one response. It is synchronous, so no other member comes in between.
 * See row 84.
 */
export class Acquisition {
  /** Retained for the caller. */
  readonly records: Uint8Array[] = [];
  readonly acquired: shares.AcquiredRecords[] = [];
  sizeBytes = 0;
  readonly #state: ShareState;
  readonly #cache: BatchCache;
  /** Undefined unless the jobs are ordered. */
  readonly #excerpts: ExcerptCache | undefined;
  readonly #holder: Receiver;
  readonly #room: Room;
  /** The base offsets of the batches that the member has. */
  #held: ReadonlySet<number> | undefined;
  /** The base offsets of the last batch that the response has whole, and of the last one from which it has a part. */
  #includedOffset = -1;
  #cutOffset = -1;
  #cut: CutBatch | undefined;
  #awaitsExcerpt = false;

  constructor(state: ShareState, cache: BatchCache, excerpts: ExcerptCache | undefined, holder: Receiver, room: Room) {
    this.#state = state;
    this.#cache = cache;
    this.#excerpts = excerpts;
    this.#holder = holder;
    this.#room = room;
  }

  /** Returns whether more records are available. */
  run(now: Now, held: ReadonlySet<number> | undefined): boolean {
    this.#held = held;
    const hasMore = this.#acquire(now);
    this.#endCut();
    return hasMore;
  }

  #acquire(now: Now): boolean {
    const room = this.#room;
    for (let offer = this.#nextOffer(); offer !== undefined; offer = this.#nextOffer()) {
      const isAscending = offer.firstOffset > (this.acquired.at(-1)?.lastOffset ?? -1);
      const isAlone = offer.kind === 'suspect' || offer.kind === 'last-retry';
      if (room.records <= 0 || !isAscending || (isAlone && !room.isEmpty)) return true;
      const lastOffset = this.#include(offer);
      if (lastOffset < offer.firstOffset) return !this.#awaitsExcerpt;
      const acquired = this.#state.acquire(this.#holder, { ...offer, lastOffset }, now);
      this.acquired.push(acquired);
      room.records = isAlone ? 0 : room.records - sizeOf(acquired);
    }
    return false;
  }

  /** Returns an offer that starts in a deliverable batch in memory, and finishes the offsets before that batch. */
  #nextOffer(): Offer | undefined {
    const { refusesSuspect, prefersNew } = this.#room;
    for (;;) {
      const offer = this.#state.offer(this.#holder, this.#cache.endOffset, !refusesSuspect, prefersNew);
      if (offer === undefined || this.#excerpts?.find(offer.firstOffset)?.records) return offer;
      const { firstOffset } = offer;
      const batch = this.#cache.batchAt(firstOffset, this.#isSequential(offer.kind));
      if (batch === undefined) return undefined;
      if (batch.isDeliverable && batch.firstOffset <= firstOffset) return offer;
      this.#noteEpoch(batch);
      this.#state.skip({ firstOffset, lastOffset: batch.isDeliverable ? batch.firstOffset - 1 : batch.lastOffset });
    }
  }

  /** Adds the adjacent records that fit to the response, and returns the last offset to acquire from them. */
  #include({ kind, firstOffset, lastOffset }: Offer): number {
    const room = this.#room;
    const locks = kind === 'new' ? this.#state.freeLocks : room.records;
    const end = Math.min(lastOffset + 1, firstOffset + Math.min(room.records, locks, room.batchSize ?? locks));
    let offset = firstOffset;
    while (offset < end) {
      const next = this.#includeFrom(offset, end, kind);
      if (next === offset) break;
      room.isEmpty = false;
      offset = next;
    }
    return Math.min(offset, room.batchSize === undefined ? end : lastOffset + 1) - 1;
  }

  /** Adds records of one batch, and returns the first offset that the member then lacks. */
  #includeFrom(offset: number, end: number, kind: Offer['kind']): number {
    const [room, excerpts] = [this.#room, this.#excerpts];
    if (room.workBytes <= 0 && !room.isEmpty) return offset;
    let excerpt = excerpts?.find(offset);
    if (excerpt?.records) return this.#includePart(excerpt, excerpt.records, offset, end);
    const batch = this.#cache.batchAt(offset, this.#isSequential(kind));
    if (!batch?.isDeliverable || batch.firstOffset > offset) return offset;
    const count = Math.min(end, batch.lastOffset + 1) - offset;
    const mayBeWhole = batch.firstOffset !== this.#cutOffset;
    if (excerpts && !excerpt && !this.#has(batch) && !(mayBeWhole && 2 * count >= sizeOf(batch))) {
      const share = excerpts.share * this.#state.turnsShareOf(batch);
      // A whole batch spares the broker the decoding, and the credit bounds the waste if the worker does not keep it.
      const isKept = this.#holder.isWorker && share >= keptShareMin && batch.bytes.length <= this.#holder.creditBytes;
      if (!(mayBeWhole && isKept)) {
        excerpt = excerpts.read(batch, offset, share, room);
        this.#awaitsExcerpt = excerpt === undefined;
        if (excerpt === undefined) return offset;
        if (excerpt.records) return this.#includePart(excerpt, excerpt.records, offset, end);
      }
    }
    if (!this.#has(batch)) {
      // Only the first batch of a response may exceed its limit (KIP-74).
      if (!mayBeWhole || (batch.bytes.length > room.bytes && !room.isEmpty)) return offset;
      this.#append(batch);
    }
    this.#endCut();
    this.#noteEpoch(batch);
    if (excerpts) this.#credit((earnings.whole * count * batch.bytes.length) / sizeOf(batch));
    return batch.lastOffset + 1;
  }

  #includePart(excerpt: Excerpt, records: PlainRecords, offset: number, end: number): number {
    const { batch } = excerpt;
    let next = Math.min(end, excerpt.lastOffset + 1);
    const isWhole = this.#has(batch);
    // A member takes an offset that lies within a cut batch, but is missing from it, for a gap in the log.
    if (isWhole || this.#cut?.accepts(excerpt) === false) this.#endCut();
    if (!isWhole) next = this.#cutOut(excerpt, records, offset, next);
    this.#noteEpoch(excerpt);
    this.#credit((earnings[isWhole ? 'whole' : 'cut'] * (next - offset) * batch.sizeBytes) / sizeOf(batch));
    return next;
  }

  #cutOut(excerpt: Excerpt, records: PlainRecords, offset: number, end: number): number {
    const room = this.#room;
    const { offsets } = records;
    this.#cut ??= new CutBatch(excerpt);
    this.#cutOffset = excerpt.batch.firstOffset;
    // The estimate is exact unless the batch is compacted.
    let index = Math.min(offset - excerpt.firstOffset, offsets.length);
    while (index > 0 && (offsets[index - 1] as number) >= offset) index--;
    for (; index < offsets.length && (offsets[index] as number) < end; index++) {
      const bytes = bodyBytesOf(records, index);
      if (!room.isEmpty && (bytes + framingBytes > room.bytes || room.workBytes <= 0)) return offsets[index] as number;
      this.#cut.add(records, index);
      room.bytes -= bytes + framingBytes;
      room.workBytes -= excerpt.compression === 'none' ? bytes : compressionWork * bytes;
      room.isEmpty = false;
    }
    return end;
  }

  #endCut(): void {
    const bytes = this.#cut?.encode();
    this.#cut = undefined;
    if (bytes === undefined) return;
    this.records.push(bytes);
    this.sizeBytes += bytes.length;
  }

  /** Whether the member has this whole batch, or receives it with this response. */
  #has({ firstOffset }: Span): boolean {
    return firstOffset === this.#includedOffset || this.#held?.has(firstOffset) === true;
  }

  #credit(bytes: number): void {
    this.#holder.creditBytes = Math.max(0, Math.min(creditBytesMax, this.#holder.creditBytes + bytes));
  }

  #isSequential(kind: Offer['kind']): boolean {
    return kind === 'new' && this.#state.order === undefined;
  }

  #noteEpoch({ leaderEpoch }: Pick<CachedBatch, 'leaderEpoch'>): void {
    this.#state.lastBatchEpoch = Math.max(this.#state.lastBatchEpoch, leaderEpoch);
  }

  /** Batches that are adjacent in memory become one chunk, which is cheaper to send. */
  #append({ bytes, firstOffset }: CachedBatch): void {
    this.#endCut();
    this.#includedOffset = firstOffset;
    this.#room.bytes -= bytes.length;
    this.sizeBytes += bytes.length;
    if (this.#excerpts) this.#credit(-bytes.length);
    const last = this.records.at(-1);
    if (last?.buffer === bytes.buffer && last.byteOffset + last.length === bytes.byteOffset) {
      this.records[this.records.length - 1] = Buffer.from(last.buffer, last.byteOffset, last.length + bytes.length);
    } else {
      retainBytes(bytes);
      this.records.push(bytes);
    }
  }
}
