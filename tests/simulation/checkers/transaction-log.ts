import { type BatchHeader, batchesOf, decodeRecords, readMarker } from '@naru/record';
import { decodeRecord } from '../../../services/broker/src/groups/records/group-record.ts';
import type { Transaction } from '../../../services/broker/src/transactions/core/transaction.ts';
import { transactionRecords } from '../../../services/broker/src/transactions/records/transaction-record.ts';
import { require } from '../swarm/violation.ts';
import { copiesGroup, copiesTopic } from './copies.ts';
import type { TransactionalRecords } from './transactional-records.ts';
import type { PartitionTruth, StoredBatch, Truth } from './truth.ts';

/** A transactional id, as the committed part of `__transaction_state` describes it. */
interface Known {
  readonly id: string;
  state: Transaction;
  /** Partitions that have the marker of the decided transaction. */
  readonly marked: Set<string>;
}

type Outcome = 'commit' | 'abort';

const clientEpochMax = 32_766;
const outcomes: Readonly<Partial<Record<Transaction['status'], Outcome>>> = {
  'prepare-commit': 'commit',
  'prepare-abort': 'abort',
};

/**
 * Checks T2 and T10–T14 on the committed records of `__transaction_state` and of the partitions in transactions, in the
 * order in which they were committed.
 */
export class TransactionLogChecker {
  readonly #known = new Map<string, Known>();
  readonly #byProducerId = new Map<number, Known>();
  /** By partition and producer id: the epoch of an open transaction. */
  readonly #open = new Map<string, number>();
  readonly #records: TransactionalRecords;
  /** By partition of the source: the offset that transactions have committed for copiers. */
  readonly #offsets = new Map<number, number>();
  readonly #undecided = new Map<number, Map<number, number>>();
  /** By partition and producer id: the outcome that a restore owes a transaction that is open in its point. */
  readonly #owed = new Map<string, Outcome>();

  constructor(truth: Truth, records: TransactionalRecords) {
    this.#records = records;
    truth.watch('__transaction_state', ({ bytes }) => {
      for (const { key, value } of decodeRecords(bytes)) {
        const record = key === null ? undefined : transactionRecords.decode(key, value);
        if (record !== undefined) this.#changed(record.transactionalId, record.value);
      }
    });
    for (const topic of [copiesTopic, '__consumer_offsets']) {
      truth.watch(topic, (batch, partition) => this.#written(batch, partition));
    }
  }

  get states(): ReadonlyMap<string, Transaction> {
    return new Map([...this.#known].map(([id, { state }]) => [id, state]));
  }

  /** The offset that the transactions of a copier have committed. */
  offsetOf(copier: number): number {
    return this.#offsets.get(copier) ?? 0;
  }

  /** The transactions that are not complete yet. */
  get open(): readonly string[] {
    const states = [...this.states].filter(([, state]) => {
      return state.status === 'ongoing' || endingOf(state) !== undefined;
    });
    return [...states.map(([id, { status }]) => `${id} ${status}`), ...this.#open.keys()];
  }

  /** A restore commits the transactions that were decided so, aborts the others, and forgets all transactional ids. */
  restored(): void {
    for (const key of this.#open.keys()) {
      const [partition = '', producerId] = key.split(' ');
      const known = this.#byProducerId.get(Number(producerId));
      if (known === undefined) continue;
      const decided = endingOf(known.state);
      const isCommit = decided?.status === 'prepare-commit' && partitionsOf(decided).includes(partition);
      this.#owed.set(key, isCommit && !known.marked.has(partition) ? 'commit' : 'abort');
    }
    this.#known.clear();
    this.#byProducerId.clear();
  }

  #changed(id: string, next: Transaction | null): void {
    const known = this.#known.get(id);
    if (next === null) {
      this.#known.delete(id);
      return;
    }
    if (known === undefined) {
      const created = { id, state: next, marked: new Set<string>() };
      this.#known.set(id, created);
      this.#isProducer(created, next);
      return;
    }
    const before = known.state;
    this.#checkStep(known, before, next);
    const decided = endingOf(next);
    if (decided === undefined || !isSame(decided, endingOf(before))) known.marked.clear();
    known.state = next;
    this.#isProducer(known, next);
  }

  /** T10: a producer id belongs to one transactional id. */
  #isProducer(known: Known, { producer, nextProducerId }: Transaction): void {
    for (const id of [producer.id, nextProducerId ?? producer.id]) {
      const owner = this.#byProducerId.get(id) ?? known;
      require(owner.id === known.id, 'T10', () => `${known.id} and ${owner.id} have the producer id ${id}`);
      this.#byProducerId.set(id, known);
    }
  }

  #checkStep({ id, marked }: Known, before: Transaction, next: Transaction): void {
    const step = (): string => `${id}: ${describe(next)} follows ${describe(before)}`;
    const isSameId = next.producer.id === before.producer.id;
    // The coordinator keeps the last epoch for the abort of a producer that does not return.
    const epochMax = next.status === 'empty' || next.status === 'ongoing' ? clientEpochMax : clientEpochMax + 1;
    require((!isSameId || next.producer.epoch >= before.producer.epoch) &&
      next.producer.epoch <= epochMax, 'T10', step);
    const decided = endingOf(before);
    const isEnding = decided !== undefined && isSame(decided, endingOf(next));
    if (decided !== undefined && !isEnding) {
      // The next transaction may begin without a record that marks the current one as complete.
      const isOther = next.status in outcomes || next.status.startsWith('complete');
      const outcome = outcomes[decided.status] ?? '';
      require(!isOther || !isSameEpoch(decided, next) || next.status === `complete-${outcome}`, 'T2', step);
      const unmarked = partitionsOf(decided).filter((partition) => !marked.has(partition));
      require(unmarked.length === 0, 'T14', () => `${step()}, but ${unmarked} have no marker`);
    }
    if (before.status === 'ongoing') {
      require(next.status === 'ongoing' || next.status in outcomes, 'T2', step);
      const lost = partitionsOf(before).filter((partition) => !partitionsOf(next).includes(partition));
      require(lost.length === 0, 'T13', () => `${step()}, without ${lost}`);
    } else require(isEnding || !(next.status in outcomes), 'T2', step);
  }

  #written({ bytes }: StoredBatch, { name }: PartitionTruth): void {
    const [batch] = batchesOf(bytes);
    if (batch === undefined || !batch.header.isTransactional) return;
    const marker = readMarker(bytes);
    if (marker === undefined) this.#appended(name, batch.header, bytes);
    else this.#ended(name, batch.header, marker.outcome);
  }

  /** T12, T13: the records belong to a transaction that includes their partition and has no marker there yet. */
  #appended(partition: string, { producerId, producerEpoch, baseOffset }: BatchHeader, bytes: Uint8Array): void {
    const known = this.#byProducerId.get(producerId);
    const state = known?.state;
    const what = (): string =>
      `${partition}: records of ${producerId}/${producerEpoch} at ${baseOffset}, while ${state && describe(state)}`;
    const decided = state && endingOf(state);
    const isOf = (transaction: Transaction | undefined, epochs: number): boolean =>
      transaction?.producer.id === producerId &&
      transaction.producer.epoch === epochs &&
      partitionsOf(transaction).includes(partition);
    // With KIP-890, the epoch of a decided transaction is one higher than the epoch of its records. The same is always
    // true after fencing.
    const isOfDecided = isOf(decided, producerEpoch + 1) || (state === decided && isOf(decided, producerEpoch));
    const isOfOngoing = state?.status === 'ongoing' && isOf(state, producerEpoch);
    require(isOfDecided || isOfOngoing, 'T13', what);
    const hasMarker = known?.marked.has(partition) ?? false;
    const isBehind = decided !== undefined && partitionsOf(decided).includes(partition);
    require(isOfDecided ? !hasMarker : hasMarker || !isBehind, 'T12', what);
    const key = `${partition} ${producerId}`;
    const epoch = this.#open.get(key) ?? producerEpoch;
    require(epoch === producerEpoch, 'T12', what);
    this.#open.set(key, epoch);
    if (partition.startsWith(copiesTopic)) this.#records.add(partition, producerId, bytes);
    else this.#committing(producerId, bytes);
  }

  /** T11: a marker matches a replicated decision. */
  #ended(partition: string, { producerId, producerEpoch, baseOffset }: BatchHeader, outcome: Outcome): void {
    const known = this.#byProducerId.get(producerId);
    const state = known?.state;
    const decided = state && endingOf(state);
    const isDecision =
      decided !== undefined &&
      outcomes[decided.status] === outcome &&
      decided.producer.id === producerId &&
      decided.producer.epoch === producerEpoch &&
      partitionsOf(decided).includes(partition);
    const owed = this.#owed.get(`${partition} ${producerId}`);
    require(outcome === (owed ?? outcome), 'T1', () => `${partition}: the restore writes ${outcome} for ${producerId}`);
    require(isDecision || owed !== undefined, 'T11', () =>
      `${partition}: ${outcome} of ${producerId}/${producerEpoch} at ${baseOffset}, while ${state && describe(state)}`);
    known?.marked.add(partition);
    this.#open.delete(`${partition} ${producerId}`);
    if (partition.startsWith(copiesTopic)) this.#records.decide(partition, producerId, outcome);
    else this.#decideOffsets(producerId, outcome);
  }

  #committing(producerId: number, bytes: Uint8Array): void {
    const offsets = this.#undecided.get(producerId) ?? new Map<number, number>();
    this.#undecided.set(producerId, offsets);
    for (const { key, value } of decodeRecords(bytes)) {
      const record = key === null ? undefined : decodeRecord(key, value);
      if (record?.kind !== 'offset' || record.group !== copiesGroup) continue;
      offsets.set(record.partition, record.value?.offset ?? 0);
    }
  }

  #decideOffsets(producerId: number, outcome: Outcome): void {
    const offsets = this.#undecided.get(producerId) ?? [];
    this.#undecided.delete(producerId);
    if (outcome === 'commit') for (const [partition, offset] of offsets) this.#offsets.set(partition, offset);
  }
}

/** The decided transaction whose markers are being written. The next one may have begun. */
function endingOf(state: Transaction): Transaction | undefined {
  return state.status in outcomes ? state : state.ending;
}

function isSameEpoch({ producer }: Transaction, other: Transaction): boolean {
  return producer.id === other.producer.id && producer.epoch === other.producer.epoch;
}

function isSame(decided: Transaction, other: Transaction | undefined): boolean {
  return other !== undefined && isSameEpoch(decided, other) && decided.status === other.status;
}

function partitionsOf({ topics }: Pick<Transaction, 'topics'>): readonly string[] {
  return topics.flatMap(({ name, partitions }) => partitions.map((partition) => `${name}-${partition}`));
}

function describe(state: Transaction): string {
  return `${state.status} of ${state.producer.id}/${state.producer.epoch} in [${partitionsOf(state)}]`;
}
