import type { shares } from '@naru/rpc';
import { retainBytes } from '@naru/runtime';
import type { BatchCache, CachedBatch } from './batch-cache.ts';
import { type Holder, sizeOf } from './core/ranges.ts';
import type { Now, Offer, ShareState } from './core/share-state.ts';

/** What remains of a member's demand while its response is filled from several partitions. */
export interface Room {
  records: number;
  bytes: number;
  isEmpty: boolean;
  readonly refusesSuspect: boolean;
  readonly prefersNew: boolean | undefined;
  /** Set if the last batch may exceed `records`. A range ends with the batch in which it reaches this size. */
  readonly batchSize: number | undefined;
}

/** Acquires the records of one partition for one response. It is synchronous, so no other member comes in between. */
export class Acquisition {
  /** Retained for the caller. */
  readonly records: Uint8Array[] = [];
  readonly acquired: shares.AcquiredRecords[] = [];
  sizeBytes = 0;
  readonly #state: ShareState;
  readonly #cache: BatchCache;
  readonly #holder: Holder;
  readonly #room: Room;
  #includedOffset = -1;

  constructor(state: ShareState, cache: BatchCache, holder: Holder, room: Room) {
    this.#state = state;
    this.#cache = cache;
    this.#holder = holder;
    this.#room = room;
  }

  /** `held` has the base offsets of the batches that the member has. Returns whether more records are available. */
  run(now: Now, held: ReadonlySet<number> | undefined): boolean {
    const room = this.#room;
    for (let offer = this.#nextOffer(); offer !== undefined; offer = this.#nextOffer()) {
      const isAscending = offer.firstOffset > (this.acquired.at(-1)?.lastOffset ?? -1);
      const isAlone = offer.kind === 'suspect' || offer.kind === 'last-retry';
      if (room.records <= 0 || !isAscending || (isAlone && !room.isEmpty)) return true;
      const lastOffset = this.#include(offer, held);
      if (lastOffset < offer.firstOffset) return true;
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
      const batch = offer && this.#cache.batchAt(offer.firstOffset, this.#isSequential(offer.kind));
      if (offer === undefined || batch === undefined) return undefined;
      const { firstOffset } = offer;
      if (batch.isDeliverable && batch.firstOffset <= firstOffset) return offer;
      this.#noteEpoch(batch);
      this.#state.skip({ firstOffset, lastOffset: batch.isDeliverable ? batch.firstOffset - 1 : batch.lastOffset });
    }
  }

  /** Adds the adjacent batches that fit to the response, and returns the last offset to acquire from them. */
  #include({ kind, firstOffset, lastOffset }: Offer, held: ReadonlySet<number> | undefined): number {
    const room = this.#room;
    const locks = kind === 'new' ? this.#state.freeLocks : room.records;
    const end = Math.min(lastOffset + 1, firstOffset + Math.min(room.records, locks, room.batchSize ?? locks));
    let offset = firstOffset;
    while (offset < end) {
      const batch = this.#cache.batchAt(offset, this.#isSequential(kind));
      if (!batch?.isDeliverable || batch.firstOffset > offset) break;
      if (batch.firstOffset !== this.#includedOffset && !held?.has(batch.firstOffset)) {
        // Only the first batch of a response may exceed its limit (KIP-74).
        if (batch.bytes.length > room.bytes && !room.isEmpty) break;
        this.#append(batch);
      }
      room.isEmpty = false;
      this.#noteEpoch(batch);
      offset = batch.lastOffset + 1;
    }
    return Math.min(offset, room.batchSize === undefined ? end : lastOffset + 1) - 1;
  }

  #isSequential(kind: Offer['kind']): boolean {
    return kind === 'new' && this.#state.order === undefined;
  }

  #noteEpoch({ leaderEpoch }: CachedBatch): void {
    this.#state.lastBatchEpoch = Math.max(this.#state.lastBatchEpoch, leaderEpoch);
  }

  /** Batches that are adjacent in memory become one chunk, which is cheaper to send. */
  #append({ bytes, firstOffset }: CachedBatch): void {
    this.#includedOffset = firstOffset;
    this.#room.bytes -= bytes.length;
    this.sizeBytes += bytes.length;
    const last = this.records.at(-1);
    if (last?.buffer === bytes.buffer && last.byteOffset + last.length === bytes.byteOffset) {
      this.records[this.records.length - 1] = Buffer.from(last.buffer, last.byteOffset, last.length + bytes.length);
    } else {
      retainBytes(bytes);
      this.records.push(bytes);
    }
  }
}
