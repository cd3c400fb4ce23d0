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
import { LazySet, type Steps } from '@naru/runtime';
import type { AbortedTransaction } from '../log-types.ts';
import { type Decided, UndecidedTransactions } from '../transactions/last-stable-offset.ts';
import { type VerificationGuard, Verifications } from '../transactions/verifications.ts';
import { lastWriteMs, type Producer, type ProducerAccount, ProducerTable } from './producer-table.ts';

/** The number of runs retained per producer. Kafka retains five batches, and every run has at least one batch. */
export const runsPerProducerMax = 5;
/**
 * The maximum number of records in a run. Five full runs span less than half of all sequence numbers, so older and
 * newer sequence numbers can be distinguished.
 */
const runRecordsMax = 2 ** 27;
/** Batches of one producer that are contiguous in both sequence numbers and offsets. */
export interface SequenceRun {
  readonly firstSequence: number;
  readonly recordsCount: number;
  readonly baseOffset: number;
}

/** The state of one producer. `runs` is ordered oldest first, and is empty if the state has expired. */
export interface ProducerEntry {
  readonly producerId: number;
  readonly epoch: number;
  readonly lastSequence: number;
  /**
   * The wall clock time of the producer's last append on this broker. Record timestamps are not used, because they can
   * be arbitrary.
   */
  readonly lastActiveMs: number;
  /** The highest timestamp in the producer's last batch, which is the same on all replicas. */
  readonly lastTimestampMs: number;
  /** The last offset of the producer's last batch or marker, or -1 if an earlier release has not recorded it. */
  readonly lastOffset: number;
  readonly runs: readonly SequenceRun[];
  /** The highest coordinator epoch in the producer's transaction markers, or -1 if it has none. */
  readonly coordinatorEpoch: number;
  /** The first offset of the producer's open transaction in this log, or -1 if there is none. */
  readonly transactionStart: number;
}

/** A marker that a coordinator asks a leader to append. */
export interface MarkerRequest extends TransactionMarker {
  /** Since `transaction.version=2`, a marker has a higher epoch than the batches of its transaction. */
  readonly raisesEpoch?: boolean;
}

export type MarkerVerdict =
  | 'written'
  /**
   * The log has a newer producer epoch or transaction. The marker is a delayed duplicate, or its coordinator has stale
   * state.
   */
  | 'invalid-producer-epoch'
  /** A newer coordinator has already ended a transaction of this producer in this partition. */
  | 'coordinator-fenced';

export type ProducerRefusal =
  /** The sequence number is higher than the next expected number, so batches are missing. */
  | 'out-of-order-sequence'
  /** The producer has already written with a newer epoch. */
  | 'invalid-producer-epoch'
  /** An unknown producer does not start with sequence number 0 (row 40). */
  | 'unknown-producer-id'
  /** Sequence number or epoch is missing, or the batches have different producers. */
  | 'invalid-producer-fields'
  /**
   * The first batch of a transaction was not verified. Alternatively, the producer's open transaction must end first,
   * because it has an earlier epoch or because the batch is not transactional.
   */
  | 'invalid-transaction-state';

export type ProducerVerdict =
  /** None of the batches is in the log, or they have no producer id. */
  | { readonly kind: 'new' }
  /**
   * Some or all batches are already in the log. `baseOffsets` has the offset of each duplicate, or -1 if the offset is
   * no longer known (row 42). The batches from byte position `newFrom` onwards are new. If all batches are duplicates,
   * `newFrom` is the end of the records.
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

/**
 * The sequence numbers that each idempotent producer has written to a partition, with their offsets (KIP-98). This
 * class performs no I/O.
 *
 * The state is a function of the log. Leaders and followers call `appended` for their appends, and recovery calls
 * `learn` for the batches that it reads. Only a leader calls `check` first. State expires by time, and does not change
 * when retention deletes records (row 41).
 *
 * Kafka retains the last five batches of a producer. Naru retains the last five runs of adjacent batches, because one
 * request can have many batches for a partition, and all of them may be retried.
 *
 * The open transaction of a producer begins with its first transactional batch and ends with its next marker.
 */
export class ProducerState {
  /** Decides which producers are retained. */
  readonly table: ProducerTable;
  readonly transactions = new UndecidedTransactions();
  /** The producers with an open transaction. */
  readonly #open = new LazySet<Producer>();
  readonly #verifications = new Verifications();

  constructor(account?: ProducerAccount) {
    this.table = new ProducerTable(account);
  }

  get size(): number {
    return this.table.size;
  }

  /**
   * Checks whether the leader can append these validated batches. Either all new batches are appended or none. The
   * batches belong to one producer or have no producer id, because a request comes from one producer. `guard` is the
   * result of `prepareVerification` for these batches.
   */
  check(records: Uint8Array, guard?: VerificationGuard): ProducerVerdict {
    const verdict = this.#checkSequence(records);
    const isAppended = verdict.kind === 'new' || (verdict.kind === 'duplicate' && verdict.newFrom < records.length);
    return (isAppended ? this.#transactionRefusal(records, guard) : undefined) ?? verdict;
  }

  /**
   * Called before an append. Returns a guard if the batches begin a transaction in this partition. The coordinator must
   * then confirm that the partition belongs to the transaction, and the caller passes the guard to the append. Returns
   * undefined if the batches can be appended immediately.
   */
  prepareVerification(records: Uint8Array, nowMs: number): VerificationGuard | undefined {
    const id = readInt64(records, batchLayout.producerId);
    if (id < 0 || !isTransactional(records)) return undefined;
    const epoch = readInt16(records, batchLayout.producerEpoch);
    const known = this.table.get(id);
    if (known !== undefined && (epoch < known.epoch || isOpenFor(known, epoch))) return undefined;
    const verdict = this.#checkSequence(records);
    if (verdict.kind === 'duplicate' && verdict.newFrom === records.length) return undefined;
    const sequence = known === undefined ? readInt32(records, batchLayout.baseSequence) : undefined;
    return this.#verifications.ask({ id, epoch }, sequence, nowMs);
  }

  /** A verification that cannot succeed would otherwise stay in memory until `producer.id.expiration.ms`. */
  verificationRefused(producer: { readonly id: number; readonly epoch: number }, guard: VerificationGuard): void {
    this.#verifications.refused(producer, guard);
  }

  /** Whether a producer has an open transaction and has written nothing since this time. */
  hasOpenTransactionBefore(timeMs: number): boolean {
    for (const producer of this.#open) {
      if (lastWriteMs(producer) < timeMs) return true;
    }
    return false;
  }

  knows(producerId: number): boolean {
    return this.table.get(producerId) !== undefined;
  }

  /** Whether the producer has an open transaction with an earlier epoch. */
  isOpenBefore(producerId: number, epoch: number): boolean {
    const known = this.table.get(producerId);
    return known !== undefined && known.transactionStart !== none && known.epoch < epoch;
  }

  /** The highest coordinator epoch in the markers of the producer; -1 without one. */
  coordinatorEpochOf(producerId: number): number {
    return this.table.get(producerId)?.coordinatorEpoch ?? none;
  }

  /** Returns the next sequence number that is expected from the producer in this epoch. */
  nextSequence(producerId: number, epoch: number): number {
    const known = this.table.get(producerId);
    return known?.epoch === epoch ? sequenceAfter(known.lastSequence, 1) : 0;
  }

  /**
   * Called when the replica becomes leader. Invalidates verifications that were started under an earlier leadership.
   */
  forgetVerifications(): void {
    this.#verifications.clear();
  }

  /** Whether the leader can append this marker. */
  checkMarker({ producerId, producerEpoch, coordinatorEpoch, raisesEpoch = false }: MarkerRequest): MarkerVerdict {
    const known = this.table.get(producerId);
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
    const known = this.table.get(id);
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
    const known = this.table.get(producerId);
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
   * Allows an unknown producer to continue with these batches, on the premise that its earlier batches were not written
   * to this log (KIP-360). Earlier sequence numbers are rejected from now on.
   */
  acceptUnknown(records: Uint8Array): void {
    const producerId = readInt64(records, batchLayout.producerId);
    if (this.knows(producerId)) return;
    const epoch = readInt16(records, batchLayout.producerEpoch);
    const lastSequence = sequenceAfter(readInt32(records, batchLayout.baseSequence), -1);
    // The producer's next append sets the time.
    this.table.add(producerId, epoch).lastSequence = lastSequence;
  }

  /**
   * Updates the state with batches that have been appended and have their offsets. The batches are not checked, because
   * the log is authoritative. Returns the transactions that they abort. `isReplay` means that the leader may have
   * appended the batches long ago.
   */
  appended(records: Uint8Array, nowMs: number, isReplay = false): readonly AbortedTransaction[] {
    let aborted = nothingAborted;
    for (let at = 0; at < records.length; at += batchSizeAt(records, at) as number) {
      // Checks the sign bit of the producer id, because most batches have no producer id.
      if ((records[at + batchLayout.producerId] as number) & 0x80) continue;
      if (((records[at + batchLayout.attributes + 1] as number) & attributeBits.control) === 0) {
        if (!this.#learn(records, at)) continue;
      } else {
        const marker = readMarker(records.subarray(at, at + (batchSizeAt(records, at) as number)));
        if (marker === undefined) continue;
        const ended = this.#end(marker, readInt64(records, at));
        if (ended !== undefined) aborted = [...aborted, ended];
      }
      this.table.wrote(records, at, nowMs, isReplay);
    }
    return aborted;
  }

  /** Returns whether the batch has changed the state. */
  #learn(records: Uint8Array, at: number): boolean {
    const producerId = readInt64(records, at + batchLayout.producerId);
    const epoch = readInt16(records, at + batchLayout.producerEpoch);
    const baseSequence = readInt32(records, at + batchLayout.baseSequence);
    const baseOffset = readInt64(records, at);
    const recordsCount = readInt32(records, at + batchLayout.lastOffsetDelta) + 1;
    if (baseSequence < 0) return false;
    const producer = this.table.get(producerId) ?? this.table.add(producerId, epoch);
    if (epoch < producer.epoch) return false;
    const follows = epoch === producer.epoch && baseSequence === sequenceAfter(producer.lastSequence, 1);
    addRun(producer, { firstSequence: baseSequence, recordsCount, baseOffset }, follows);
    producer.epoch = epoch;
    producer.lastSequence = sequenceAfter(baseSequence, recordsCount - 1);
    if (producer.transactionStart !== none || !isTransactional(records, at)) return true;
    producer.transactionStart = baseOffset;
    this.transactions.began(baseOffset);
    this.#open.add(producer);
    this.#verifications.forget(producerId);
    return true;
  }

  /** Returns the transaction that the marker aborts, if it had records here. */
  #end(marker: TransactionMarker, markerOffset: number): AbortedTransaction | undefined {
    const { producerId, producerEpoch, coordinatorEpoch, outcome } = marker;
    const producer = this.table.get(producerId) ?? this.table.add(producerId, producerEpoch);
    // With one epoch per transaction, the next transaction may already be in verification. This marker does not apply
    // to it.
    const isOfEarlierEpoch = producer.transactionStart !== none && producerEpoch > producer.epoch;
    if (producerEpoch > producer.epoch) {
      // The new epoch begins with sequence number 0.
      Object.assign(producer, { epoch: producerEpoch, lastSequence: none, runs: [], hasAllRuns: true });
    }
    producer.coordinatorEpoch = Math.max(producer.coordinatorEpoch, coordinatorEpoch);
    this.#verifications.forget(producerId, isOfEarlierEpoch ? producerEpoch : undefined);
    const firstOffset = producer.transactionStart;
    if (firstOffset === none) return undefined;
    producer.transactionStart = none;
    this.#open.delete(producer);
    this.transactions.ended({ producerId, firstOffset, markerOffset });
    const lastStableOffset = this.transactions.firstOpen ?? markerOffset + 1;
    return outcome === 'abort' ? { producerId, firstOffset, markerOffset, lastStableOffset } : undefined;
  }

  /** Expires the producers that have been inactive for `expirationMs`, whatever became of their records (row 41). */
  expire(nowMs: number, expirationMs: number): Steps {
    this.#verifications.expire(nowMs, expirationMs);
    return this.table.expire(nowMs, expirationMs);
  }

  /** The complete state, beginning with the producer that has been idle for the longest time. */
  entries(): IterableIterator<ProducerEntry> {
    return this.table.values();
  }

  /** Replaces the state by that of a snapshot. */
  load(entries: Iterable<ProducerEntry>, unreplicated: readonly Decided[] = []): void {
    this.clear();
    // The snapshots of earlier releases are in the order of the producers' first batches.
    for (const entry of [...entries].sort((a, b) => a.lastOffset - b.lastOffset || a.lastActiveMs - b.lastActiveMs)) {
      const producer = Object.assign(this.table.add(entry.producerId, entry.epoch), entry);
      producer.runs = entry.runs.map((run) => ({ ...run }));
      // A snapshot does not show whether there were more runs. Runs are dropped only when there are too many.
      producer.hasAllRuns = entry.runs.length > 0 && entry.runs.length < runsPerProducerMax;
      if (entry.transactionStart !== none) this.#open.add(producer);
    }
    this.transactions.load(
      Array.from(this.#open, ({ transactionStart }) => transactionStart),
      unreplicated,
    );
    this.table.loaded();
  }

  clear(): void {
    this.table.clear();
    this.#open.clear();
    this.#verifications.clear();
    this.transactions.load([]);
  }
}

function addRun(producer: Producer, run: SequenceRun, follows: boolean): void {
  const last = producer.runs.at(-1);
  if (!follows) {
    producer.runs = [{ ...run }];
    producer.hasAllRuns = true;
  } else if (last === undefined) {
    // A push would reserve room for 17 runs, and most producers never have a second one.
    producer.runs = [{ ...run }];
  } else if (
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
 * Whether all of these records were written before. Sequence numbers wrap around, so the check uses the distance from
 * the last sequence number.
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
 * Returns the offset of these records, or -1 if they are older than the retained runs. The newest run that contains the
 * first record must contain all of them.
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
