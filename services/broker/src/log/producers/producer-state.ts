import {
  attributeBits,
  batchLayout,
  batchSizeAt,
  isSequenceUpTo,
  isTransactional,
  readInt16,
  readInt32,
  readInt64,
  readMarker,
  sequenceAfter,
  sequenceDistance,
  type TransactionMarker,
} from '@naru/record';
import type { AbortedTransaction } from '../log-types.ts';
import { type Decided, UndecidedTransactions } from '../transactions/last-stable-offset.ts';
import { type VerificationGuard, Verifications } from '../transactions/verifications.ts';

/** Runs that are remembered per producer. Kafka remembers five batches; every run has at least one. */
export const runsPerProducerMax = 5;
/**
 * Most records in a run. Five full runs have less than half of all sequence numbers, so that older and newer ones can
 * be distinguished.
 */
const runRecordsMax = 2 ** 27;
/** Most producers of one partition. Above it, those that were inactive longest are forgotten completely. */
export const producersMax = 100_000;
/** Number of expired producers whose epoch and last sequence number are still remembered (row 40). */
export const expiredProducersMax = 1_000;

/** Batches of one producer that follow each other without a gap, in sequence numbers and in offsets. */
export interface SequenceRun {
  readonly firstSequence: number;
  readonly recordsCount: number;
  readonly baseOffset: number;
}

/** The state of one producer. `runs` has the oldest first; it is empty when the state expired. */
export interface ProducerEntry {
  readonly producerId: number;
  readonly epoch: number;
  readonly lastSequence: number;
  /** Wall clock time of its last append on this broker, because records may have any timestamp. */
  readonly lastActiveMs: number;
  readonly runs: readonly SequenceRun[];
  /** The highest coordinator epoch of its markers; -1 without a marker. */
  readonly coordinatorEpoch: number;
  /** Where its open transaction begins in this log; -1 without one. */
  readonly transactionStart: number;
}

/** A marker that a coordinator asks a leader to append. */
export interface MarkerRequest extends TransactionMarker {
  /** Since `transaction.version=2`, a marker has a higher epoch than the batches of its transaction. */
  readonly raisesEpoch?: boolean;
}

export type MarkerVerdict =
  | 'written'
  /** A newer producer or transaction was here: the marker is a late copy, or its coordinator is behind. */
  | 'invalid-producer-epoch'
  /** A later coordinator has already ended a transaction of this producer here. */
  | 'coordinator-fenced';

export type ProducerRefusal =
  /** The sequence number is neither the next one nor an earlier one: batches are missing in between. */
  | 'out-of-order-sequence'
  /** The producer has already written with a newer epoch. */
  | 'invalid-producer-epoch'
  /** An unknown producer does not start with sequence number 0 (row 40). */
  | 'unknown-producer-id'
  /** Sequence number or epoch is missing, or the batches have different producers. */
  | 'invalid-producer-fields'
  /**
   * The first batch of a transaction was not verified, or the open transaction of the producer must end first: it is of
   * an earlier epoch, or the batch is not transactional.
   */
  | 'invalid-transaction-state';

export type ProducerVerdict =
  /** None of the batches is in the log, or they have no producer id. */
  | { readonly kind: 'new' }
  /**
   * Some or all batches are in the log already. `baseOffsets` has the offset of each of them, -1 when it is no longer
   * known (row 42). The batches from position `newFrom` on are new; there are none when it is the end.
   */
  | {
      readonly kind: 'duplicate';
      readonly baseOffsets: readonly number[];
      readonly endOffset: number;
      readonly newFrom: number;
    }
  | { readonly kind: ProducerRefusal };

const isNew: ProducerVerdict = { kind: 'new' };
const unknownOffset = -1;
const none = -1;
const nothingAborted: readonly AbortedTransaction[] = [];

interface Producer {
  epoch: number;
  lastSequence: number;
  lastActiveMs: number;
  runs: { firstSequence: number; recordsCount: number; baseOffset: number }[];
  /**
   * The runs are everything that the producer has written here in this epoch. Earlier sequence numbers were never
   * written and must not be taken for duplicates.
   */
  hasAllRuns: boolean;
  coordinatorEpoch: number;
  transactionStart: number;
}

/**
 * The sequence numbers that each idempotent producer has written to a partition, with their offsets (KIP-98). Pure.
 *
 * The state is a function of the log: leader and follower call `appended` for their appends, recovery calls `learn` for
 * the batches that it reads. Only a leader first calls `check`. State expires by time. It does not change when
 * retention deletes records (row 41).
 *
 * Kafka remembers the last five batches of a producer. Naru remembers the last five runs of adjacent batches, because a
 * request can have many batches of a partition, and all of them may be sent again.
 *
 * The open transaction of a producer begins with its first transactional batch and ends with its next marker.
 */
export class ProducerState {
  readonly #producers = new Map<number, Producer>();
  readonly transactions = new UndecidedTransactions();
  readonly #verifications = new Verifications();

  get size(): number {
    return this.#producers.size;
  }

  /**
   * Checks whether the leader can append these validated batches; the new ones are appended all or not at all. They
   * belong to one producer or have no producer id, because a request comes from one producer. `guard` is what
   * `prepareVerification` returned for them.
   */
  check(records: Uint8Array, guard?: VerificationGuard): ProducerVerdict {
    const verdict = this.#checkSequence(records);
    const isAppended = verdict.kind === 'new' || (verdict.kind === 'duplicate' && verdict.newFrom < records.length);
    return (isAppended ? this.#transactionRefusal(records, guard) : undefined) ?? verdict;
  }

  /**
   * Called before an append. Returns a guard if the batches begin a transaction here: the coordinator must then confirm
   * that the partition belongs to it, and the guard is given to the append. Undefined: append them at once.
   */
  prepareVerification(records: Uint8Array, nowMs: number): VerificationGuard | undefined {
    const id = readInt64(records, batchLayout.producerId);
    if (id < 0 || !isTransactional(records)) return undefined;
    const epoch = readInt16(records, batchLayout.producerEpoch);
    const known = this.#producers.get(id);
    if (known !== undefined && (epoch < known.epoch || isOpenFor(known, epoch))) return undefined;
    const verdict = this.#checkSequence(records);
    if (verdict.kind === 'duplicate' && verdict.newFrom === records.length) return undefined;
    const sequence = known === undefined ? readInt32(records, batchLayout.baseSequence) : undefined;
    return this.#verifications.ask({ id, epoch }, sequence, nowMs);
  }

  /** Whether a producer has an open transaction and has written nothing since this time. */
  hasOpenTransactionBefore(timeMs: number): boolean {
    if (this.transactions.openCount === 0) return false;
    for (const { transactionStart, lastActiveMs } of this.#producers.values()) {
      if (transactionStart !== none && lastActiveMs < timeMs) return true;
    }
    return false;
  }

  knows(producerId: number): boolean {
    return this.#producers.has(producerId);
  }

  /** The highest coordinator epoch in the markers of the producer; -1 without one. */
  coordinatorEpochOf(producerId: number): number {
    return this.#producers.get(producerId)?.coordinatorEpoch ?? none;
  }

  /** The sequence number that continues what the producer has written in this epoch. */
  nextSequence(producerId: number, epoch: number): number {
    const known = this.#producers.get(producerId);
    return known?.epoch === epoch ? sequenceAfter(known.lastSequence, 1) : 0;
  }

  /** Called when the leadership begins: answers to what an earlier leader asked are void. */
  forgetVerifications(): void {
    this.#verifications.clear();
  }

  /** Whether the leader can append this marker. */
  checkMarker({ producerId, producerEpoch, coordinatorEpoch, raisesEpoch = false }: MarkerRequest): MarkerVerdict {
    const known = this.#producers.get(producerId);
    if (known === undefined) return 'written';
    // Without an open transaction, the same epoch means that the marker is repeated.
    const isLateCopy = raisesEpoch && isOpenFor(known, producerEpoch);
    if (producerEpoch < known.epoch || isLateCopy) return 'invalid-producer-epoch';
    return coordinatorEpoch < known.coordinatorEpoch ? 'coordinator-fenced' : 'written';
  }

  #transactionRefusal(records: Uint8Array, guard: VerificationGuard | undefined): ProducerVerdict | undefined {
    const isOfTransaction = isTransactional(records);
    if (!isOfTransaction && this.transactions.openCount === 0) return undefined;
    const id = readInt64(records, batchLayout.producerId);
    if (id < 0) return undefined;
    const epoch = readInt16(records, batchLayout.producerEpoch);
    const known = this.#producers.get(id);
    if (known !== undefined && known.transactionStart !== none) {
      return isOfTransaction && known.epoch === epoch ? undefined : refused('invalid-transaction-state');
    }
    if (!isOfTransaction) return undefined;
    const sequence = readInt32(records, batchLayout.baseSequence);
    const verification = this.#verifications.check({ id, epoch }, sequence, guard);
    if (verification === 'verified') return undefined;
    return refused(verification === 'overtaken' ? 'out-of-order-sequence' : 'invalid-transaction-state');
  }

  #checkSequence(records: Uint8Array): ProducerVerdict {
    const producerId = readInt64(records, batchLayout.producerId);
    if (producerId < 0) return checkWithoutProducerId(records);
    const epoch = readInt16(records, batchLayout.producerEpoch);
    const known = this.#producers.get(producerId);
    if (epoch < 0) return refused('invalid-producer-fields');
    if (known !== undefined && epoch < known.epoch) return refused('invalid-producer-epoch');
    const producer = known?.epoch === epoch ? known : undefined;
    const end = records.length;
    const isOfTransaction = isTransactional(records);
    let expected = producer === undefined ? 0 : sequenceAfter(producer.lastSequence, 1);
    let newFrom = end;
    let endOffset = 0;
    let baseOffsets: number[] | undefined;
    for (let at = 0; at < end; at += batchSizeAt(records, at) as number) {
      const sequence = readInt32(records, at + batchLayout.baseSequence);
      const recordsCount = readInt32(records, at + batchLayout.lastOffsetDelta) + 1;
      const isOfProducer =
        readInt64(records, at + batchLayout.producerId) === producerId &&
        readInt16(records, at + batchLayout.producerEpoch) === epoch &&
        isTransactional(records, at) === isOfTransaction;
      if (sequence < 0 || !isOfProducer) return refused('invalid-producer-fields');
      if (sequence === expected) {
        if (newFrom === end) newFrom = at;
        expected = sequenceAfter(sequence, recordsCount);
        continue;
      }
      if (newFrom < end || producer === undefined || !wasWritten(producer, sequence, recordsCount)) {
        return refused(known === undefined && newFrom === end ? 'unknown-producer-id' : 'out-of-order-sequence');
      }
      const baseOffset = offsetOf(producer, sequence, recordsCount);
      baseOffsets ??= [];
      baseOffsets.push(baseOffset);
      endOffset = Math.max(
        endOffset,
        baseOffset >= 0 ? baseOffset + recordsCount : (producer.runs[0]?.baseOffset ?? 0),
      );
    }
    return baseOffsets === undefined ? isNew : { kind: 'duplicate', baseOffsets, endOffset, newFrom };
  }

  /**
   * Lets an unknown producer continue with these batches. Whatever it wrote before them, it did not write here
   * (KIP-360). Earlier sequence numbers are refused from now on.
   */
  acceptUnknown(records: Uint8Array): void {
    const producerId = readInt64(records, batchLayout.producerId);
    if (this.#producers.has(producerId)) return;
    const epoch = readInt16(records, batchLayout.producerEpoch);
    const lastSequence = sequenceAfter(readInt32(records, batchLayout.baseSequence), -1);
    // Its next append sets the time.
    this.#add(producerId, { ...newProducer(epoch, 0), lastSequence });
  }

  /**
   * Adds batches that are in the log now, with their offsets. They are not checked: the log is right. Returns the
   * transactions that they abort.
   */
  appended(records: Uint8Array, nowMs: number): readonly AbortedTransaction[] {
    let aborted = nothingAborted;
    for (let at = 0; at < records.length; at += batchSizeAt(records, at) as number) {
      // The sign of the producer id: most batches have none.
      if ((records[at + batchLayout.producerId] as number) & 0x80) continue;
      if (((records[at + batchLayout.attributes + 1] as number) & attributeBits.control) === 0) {
        this.#learn(records, at, nowMs);
        continue;
      }
      const marker = readMarker(records.subarray(at, at + (batchSizeAt(records, at) as number)));
      const ended = marker && this.#end(marker, readInt64(records, at), nowMs);
      if (ended !== undefined) aborted = [...aborted, ended];
    }
    return aborted;
  }

  #learn(records: Uint8Array, at: number, nowMs: number): void {
    const producerId = readInt64(records, at + batchLayout.producerId);
    const epoch = readInt16(records, at + batchLayout.producerEpoch);
    const baseSequence = readInt32(records, at + batchLayout.baseSequence);
    const baseOffset = readInt64(records, at);
    const recordsCount = readInt32(records, at + batchLayout.lastOffsetDelta) + 1;
    if (baseSequence < 0) return;
    const producer = this.#producers.get(producerId) ?? this.#add(producerId, newProducer(epoch, nowMs));
    if (epoch < producer.epoch) return;
    const follows = epoch === producer.epoch && baseSequence === sequenceAfter(producer.lastSequence, 1);
    addRun(producer, { firstSequence: baseSequence, recordsCount, baseOffset }, follows);
    producer.epoch = epoch;
    producer.lastSequence = sequenceAfter(baseSequence, recordsCount - 1);
    producer.lastActiveMs = nowMs;
    if (producer.transactionStart !== none || !isTransactional(records, at)) return;
    producer.transactionStart = baseOffset;
    this.transactions.began(baseOffset);
    this.#verifications.forget(producerId);
  }

  /** Returns the transaction that the marker aborts, if it had records here. */
  #end(marker: TransactionMarker, markerOffset: number, nowMs: number): AbortedTransaction | undefined {
    const { producerId, producerEpoch, coordinatorEpoch, outcome } = marker;
    const producer = this.#producers.get(producerId) ?? this.#add(producerId, newProducer(producerEpoch, nowMs));
    // With an epoch for each transaction, the next one may already ask: this marker is not for it.
    const isOfEarlierEpoch = producer.transactionStart !== none && producerEpoch > producer.epoch;
    if (producerEpoch > producer.epoch) {
      // The new epoch begins with sequence number 0.
      Object.assign(producer, { epoch: producerEpoch, lastSequence: none, runs: [], hasAllRuns: true });
    }
    producer.coordinatorEpoch = Math.max(producer.coordinatorEpoch, coordinatorEpoch);
    producer.lastActiveMs = nowMs;
    this.#verifications.forget(producerId, isOfEarlierEpoch ? producerEpoch : undefined);
    const firstOffset = producer.transactionStart;
    if (firstOffset === none) return undefined;
    producer.transactionStart = none;
    this.transactions.ended({ producerId, firstOffset, markerOffset });
    const lastStableOffset = this.transactions.firstOpen ?? markerOffset + 1;
    return outcome === 'abort' ? { producerId, firstOffset, markerOffset, lastStableOffset } : undefined;
  }

  /**
   * Removes the runs of producers that were inactive for `expirationMs` (`producer.id.expiration.ms`). Epoch and last
   * sequence number are kept, so that the producer can continue. An open transaction keeps everything: its marker may
   * still come.
   */
  expire(nowMs: number, expirationMs: number): void {
    this.#verifications.expire(nowMs, expirationMs);
    const expired: [number, Producer][] = [];
    for (const entry of this.#producers) {
      const producer = entry[1];
      if (nowMs - producer.lastActiveMs < expirationMs || producer.transactionStart !== none) continue;
      producer.hasAllRuns &&= producer.runs.length === 0;
      producer.runs = [];
      expired.push(entry);
    }
    if (expired.length <= expiredProducersMax) return;
    expired.sort(([, a], [, b]) => a.lastActiveMs - b.lastActiveMs);
    for (const [producerId] of expired.slice(0, expired.length - expiredProducersMax)) {
      this.#producers.delete(producerId);
    }
  }

  /** The complete state, for a snapshot. */
  *entries(): Generator<ProducerEntry, void, undefined> {
    for (const [producerId, { hasAllRuns: _, ...entry }] of this.#producers) yield { producerId, ...entry };
  }

  /** Replaces the state by that of a snapshot. */
  load(entries: Iterable<ProducerEntry>, unreplicated: readonly Decided[] = []): void {
    this.clear();
    const starts: number[] = [];
    for (const { producerId, runs, ...entry } of entries) {
      // A snapshot does not show whether there were more runs. Runs are dropped only when there are too many.
      const hasAllRuns = runs.length > 0 && runs.length < runsPerProducerMax;
      this.#producers.set(producerId, { ...entry, runs: runs.map((run) => ({ ...run })), hasAllRuns });
      if (entry.transactionStart !== none) starts.push(entry.transactionStart);
    }
    this.transactions.load(starts, unreplicated);
    if (this.#producers.size > producersMax) this.#removeInactive();
  }

  clear(): void {
    this.#producers.clear();
    this.#verifications.clear();
    this.transactions.load([]);
  }

  #add(producerId: number, producer: Producer): Producer {
    this.#producers.set(producerId, producer);
    if (this.#producers.size > producersMax) this.#removeInactive();
    return producer;
  }

  /** Removes a tenth at once, so that the cost is shared by the next new producers. */
  #removeInactive(): void {
    const idle = [...this.#producers].filter(([, { transactionStart }]) => transactionStart === none);
    const bySilence = idle.sort(([, a], [, b]) => a.lastActiveMs - b.lastActiveMs);
    const count = this.#producers.size - Math.floor(producersMax * 0.9);
    for (const [producerId] of bySilence.slice(0, count)) this.#producers.delete(producerId);
  }
}

function newProducer(epoch: number, nowMs: number): Producer {
  const transaction = { coordinatorEpoch: none, transactionStart: none };
  return { epoch, lastSequence: none, lastActiveMs: nowMs, runs: [], hasAllRuns: true, ...transaction };
}

function addRun(producer: Producer, run: SequenceRun, follows: boolean): void {
  const last = producer.runs.at(-1);
  if (!follows) {
    producer.runs = [{ ...run }];
    producer.hasAllRuns = true;
  } else if (
    last !== undefined &&
    last.baseOffset + last.recordsCount === run.baseOffset &&
    last.recordsCount + run.recordsCount <= runRecordsMax
  ) {
    last.recordsCount += run.recordsCount;
  } else {
    producer.runs.push({ ...run });
    if (producer.runs.length > runsPerProducerMax) {
      producer.runs.shift();
      producer.hasAllRuns = false;
    }
  }
}

/** Whether the producer has an open transaction of this epoch. */
function isOpenFor(producer: Producer, epoch: number): boolean {
  return producer.transactionStart !== none && producer.epoch === epoch;
}

function checkWithoutProducerId(records: Uint8Array): ProducerVerdict {
  for (let at = batchSizeAt(records, 0) as number; at < records.length; at += batchSizeAt(records, at) as number) {
    if (((records[at + batchLayout.producerId] as number) & 0x80) === 0) return refused('invalid-producer-fields');
  }
  return isNew;
}

function refused(kind: ProducerRefusal): ProducerVerdict {
  return { kind };
}

/**
 * Whether all of these records were written before. Sequence numbers wrap around, so the distance to the last one
 * decides.
 */
function wasWritten(producer: Producer, sequence: number, recordsCount: number): boolean {
  if (producer.lastSequence < 0) return false;
  const fromFirst = sequenceDistance(sequence, producer.lastSequence);
  const firstKnown = producer.runs[0]?.firstSequence;
  if (producer.hasAllRuns && firstKnown === undefined) return false;
  if (producer.hasAllRuns && fromFirst > sequenceDistance(firstKnown as number, producer.lastSequence)) return false;
  return isSequenceUpTo(sequence, producer.lastSequence) && fromFirst >= recordsCount - 1;
}

/**
 * The offset of these records; -1 when they are older than the remembered runs. The newest run that has the first
 * record must have all of them.
 */
function offsetOf(producer: Producer, sequence: number, recordsCount: number): number {
  for (let i = producer.runs.length - 1; i >= 0; i--) {
    const run = producer.runs[i] as SequenceRun;
    const distance = sequenceDistance(run.firstSequence, sequence);
    if (distance >= run.recordsCount) continue;
    return distance + recordsCount <= run.recordsCount ? run.baseOffset + distance : unknownOffset;
  }
  return unknownOffset;
}
