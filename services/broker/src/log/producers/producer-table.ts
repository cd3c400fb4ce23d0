import { batchLayout, readInt32, readInt64 } from '@naru/record';
import { runAtOnce, type Steps } from '@naru/runtime';

/** Above this number in one partition, producers that can no longer retry are evicted, to keep snapshots small. */
export const producersMax = 100_000;
/** The number of expired producers whose epoch and last sequence number are retained (row 40). */
export const expiredProducersMax = 1_000;
/** A replay keeps this many of the last producers whatever their timestamps say, and checks its memory as often. */
export const recentProducersCount = 1_000;

const none = -1;

/** The fields are described in `ProducerEntry`. */
export interface Producer {
  readonly producerId: number;
  epoch: number;
  lastSequence: number;
  lastActiveMs: number;
  lastTimestampMs: number;
  lastOffset: number;
  /** `lastActiveMs` is the time of a replay, and the producer may have been idle for much longer. */
  isReplayed: boolean;
  runs: { firstSequence: number; recordsCount: number; baseOffset: number }[];
  /**
   * Whether the runs cover everything that the producer has written to this partition in this epoch. If so, earlier
   * sequence numbers were never written and must not be treated as duplicates.
   */
  hasAllRuns: boolean;
  coordinatorEpoch: number;
  transactionStart: number;
}

/** The memory that the producers of all logs share. */
export interface ProducerAccount {
  producersCount: number;
  evictedCount: number;
  /** How long a producer may retry its last batches. */
  readonly retryMs: number;
  /** The idle time beyond which a replay has no room for a producer. */
  replayedIdleMsMax(): number;
}

/** The best estimate of when the producer last wrote. Unlike `lastActiveMs`, it can be too early. */
export function lastWriteMs({ isReplayed, lastTimestampMs, lastActiveMs }: Producer): number {
  return isReplayed && lastTimestampMs >= 0 ? Math.min(lastTimestampMs, lastActiveMs) : lastActiveMs;
}

/** An expired producer has only its epoch and last sequence number, with which it can continue. */
export function isExpired({ runs, lastSequence }: Producer): boolean {
  return runs.length === 0 && lastSequence >= 0;
}

/**
 * The producers of a log, in the order of their last batches. Expiry and eviction begin with the oldest and stop at the
 * first one that must stay, so they cost in proportion to what is due. Both pass over a producer with an open
 * transaction, because its marker may still arrive.
 */
export class ProducerTable {
  /** Every batch below this offset is too old to be retried. */
  expiredBelow = 0;
  /** The number of producers that were added, expired or removed since the last snapshot. */
  changesCount = 0;
  readonly #producers = new Map<number, Producer>();
  #account: ProducerAccount | undefined;
  #newest: Producer | undefined;
  #addedSinceTrim = 0;

  constructor(account: ProducerAccount | undefined) {
    this.#account = account;
  }

  get size(): number {
    return this.#producers.size;
  }

  get(producerId: number): Producer | undefined {
    return this.#producers.get(producerId);
  }

  values(): MapIterator<Producer> {
    return this.#producers.values();
  }

  add(producerId: number, epoch: number): Producer {
    this.#newest = {
      producerId,
      epoch,
      lastSequence: none,
      lastActiveMs: 0,
      lastTimestampMs: none,
      lastOffset: none,
      isReplayed: false,
      runs: [],
      hasAllRuns: true,
      coordinatorEpoch: none,
      transactionStart: none,
    };
    this.#producers.set(producerId, this.#newest);
    this.#addedSinceTrim++;
    this.#count(1);
    return this.#newest;
  }

  /** Makes the batch at the position `at` the last one of its producer. */
  wrote(records: Uint8Array, at: number, nowMs: number, isReplay: boolean): void {
    const producerId = readInt64(records, at + batchLayout.producerId);
    const producer = this.#producers.get(producerId) as Producer;
    if (producer !== this.#newest) {
      this.#producers.delete(producerId);
      this.#producers.set(producerId, producer);
      this.#newest = producer;
    }
    const timestampMs = readInt64(records, at + batchLayout.maxTimestamp);
    producer.lastActiveMs = nowMs;
    producer.lastTimestampMs = Number.isSafeInteger(timestampMs) ? timestampMs : none;
    producer.lastOffset = readInt64(records, at) + readInt32(records, at + batchLayout.lastOffsetDelta);
    producer.isReplayed = isReplay;
    if (this.#addedSinceTrim >= recentProducersCount) this.#trim(nowMs, isReplay);
  }

  /** Called when the producers of a snapshot have been added. */
  loaded(): void {
    for (const producer of this.values()) if (isExpired(producer)) this.#expire(producer);
    this.#trim(this.#newest?.lastActiveMs ?? 0, true);
    this.changesCount = 0;
  }

  /** A replay adds producers faster than any background task could remove them. */
  #trim(nowMs: number, isReplay: boolean): void {
    const removedMax = 2 * this.#addedSinceTrim;
    this.#addedSinceTrim = 0;
    if (this.#account === undefined) return;
    const evict = (idleMs: number, keptMin: number): number =>
      runAtOnce(this.evict(nowMs, idleMs, Math.max(keptMin, this.size - removedMax)));
    if (this.size > producersMax) evict(this.#account.retryMs, producersMax);
    if (isReplay && this.size > recentProducersCount) evict(this.#account.replayedIdleMsMax(), recentProducersCount);
  }

  /** Removes the producers that have been idle for `idleMs`. Returns the time of the oldest one that remains. */
  *evict(nowMs: number, idleMs: number, keptMin = 0): Steps<number> {
    for (const producer of this.#closed()) {
      if (this.size <= keptMin) break;
      const sinceMs = this.size > recentProducersCount ? lastWriteMs(producer) : producer.lastActiveMs;
      if (nowMs - sinceMs >= idleMs) {
        if (this.#account !== undefined && !isExpired(producer)) this.#account.evictedCount++;
        if (!producer.isReplayed) this.#expire(producer);
        this.#remove(producer);
      } else if (!isInFuture(sinceMs, nowMs)) return sinceMs;
      yield;
    }
    return nowMs;
  }

  expire(nowMs: number, expirationMs: number): Steps {
    return this.#expireWhile(
      (producer) => nowMs - producer.lastActiveMs >= expirationMs,
      (producer) => isInFuture(producer.lastActiveMs, nowMs),
    );
  }

  /** Follows the leader's `expiredBelow`, so that a replica that copies the log keeps no more producers than it. */
  expireBelow(offset: number): void {
    const isDue = ({ lastOffset }: Producer): boolean => lastOffset !== none && lastOffset < offset;
    runAtOnce(this.#expireWhile(isDue, ({ lastOffset }) => lastOffset === none));
  }

  *#expireWhile(isDue: (producer: Producer) => boolean, isPassed: (producer: Producer) => boolean): Steps {
    let dueCount = 0;
    for (const producer of this.#closed()) {
      if (isExpired(producer) || isDue(producer)) {
        this.#expire(producer);
        dueCount++;
      } else if (!isPassed(producer)) break;
      yield;
    }
    for (const producer of this.#closed()) {
      if (dueCount <= expiredProducersMax) break;
      // The producer may have written since the first walk.
      if (isExpired(producer) || isDue(producer)) {
        this.#remove(producer);
        dueCount--;
      }
      yield;
    }
  }

  *#closed(): Generator<Producer> {
    // A producer that writes during the walk moves to the end, where the walk would meet it again.
    let left = this.size;
    for (const producer of this.values()) {
      if (left-- <= 0) return;
      if (producer.transactionStart === none) yield producer;
    }
  }

  #expire(producer: Producer): void {
    this.expiredBelow = Math.max(this.expiredBelow, producer.lastOffset + 1);
    if (producer.runs.length === 0) return;
    producer.hasAllRuns = false;
    producer.runs = [];
    this.changesCount++;
  }

  #remove({ producerId }: Producer): void {
    this.#producers.delete(producerId);
    this.#count(-1);
  }

  #count(added: number): void {
    this.changesCount += Math.abs(added);
    if (this.#account !== undefined) this.#account.producersCount += added;
  }

  clear(): void {
    this.#count(-this.size);
    this.#producers.clear();
    this.expiredBelow = 0;
  }

  /** Called when the log is closed. */
  release(): void {
    this.#count(-this.size);
    this.#account = undefined;
  }
}

/** A producer that was stamped by a clock far ahead must not hold back those behind it. */
function isInFuture(timeMs: number, nowMs: number): boolean {
  return timeMs > nowMs + 60_000;
}
