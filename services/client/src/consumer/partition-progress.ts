import { assert } from '@naru/runtime';
import type { ConsumerRecord } from '../consumer-record.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { ConsumerRecord as ReadRecord } from './read-record.ts';

/** An offset with the leader epoch that validates it, or -1. */
export interface Mark {
  readonly offset: bigint;
  readonly leaderEpoch: number;
}

/** A partition whose position is the next record of its buffer. */
export interface Positioned extends TopicPartition {
  readonly hasPosition: boolean;
  readonly position: number;
  readonly positionEpoch: number;
}

/** How a consumer learns that the records which its application has received are finished. */
export interface Finishing {
  /**
   * - `implicit`: its reader finishes them, at the next read or after a handler.
   * - `explicit`: the application acknowledges each record.
   * - `ranges`: Streams or a sink calls `PartitionProgress.finish`.
   */
  readonly mode: 'implicit' | 'explicit' | 'ranges';
  /** Called with explicit acknowledgements, for each record. */
  onAwaited(delivery: AnyDelivery): void;
  onSettled(delivery: AnyDelivery): void;
}

export type AnyDelivery = Delivery<unknown, unknown, Positioned>;

/**
 * The only record of how far the application has come in one partition. A record is unfinished from the moment at which
 * it leaves the buffer until someone finishes it, so one that an error has made a reader forget is never committed.
 */
export class PartitionProgress<K = unknown, V = unknown, State extends Positioned = Positioned> {
  readonly state: State;
  readonly finishing: Finishing;
  /** The deliveries that a reader holds. */
  readonly open = new Set<Delivery<K, V, State>>();
  /** What the application has received and must finish by itself. It outlasts its reader, and a seek beyond it. */
  readonly unacknowledged = new Set<Delivery<K, V, State>>();
  /** The highest offset that the application has received since the last seek. */
  lastReceived = -1n;

  constructor(state: State, finishing: Finishing) {
    this.state = state;
    this.finishing = finishing;
  }

  /** The first unfinished record, or else the position, which covers a start without records and trailing markers. */
  get toCommit(): Mark | undefined {
    if (!this.state.hasPosition) return undefined;
    const isImplicit = this.finishing.mode === 'implicit';
    return this.#first(this.unacknowledged, (open) => (isImplicit ? open : open.waiting));
  }

  /** The application's position: the first record that it has not received, or whose handler is running. */
  get next(): Mark {
    return this.#first([], (open) => (open.stage === 'returned' ? open.waiting : open));
  }

  /** The offset for a commit of the application that names none, which declares what it has received finished. */
  get committable(): Mark {
    return this.finishing.mode === 'implicit' ? this.next : (this.toCommit ?? this.next);
  }

  deliver(records: ConsumerRecord<K, V>[]): Delivery<K, V, State> {
    return new Delivery(this, records);
  }

  /** Finishes the records that the application has received before this offset, or all of them. */
  finish(before?: bigint): void {
    for (const open of this.open) if (open.stage === 'returned') open.finish(before);
    for (const delivery of this.unacknowledged) delivery.finish(before);
  }

  /** Called when the position no longer follows the open records. They are neither delivered nor finished. */
  discard(): void {
    for (const open of this.open) open.close();
  }

  /** Called when the records from this offset on will be delivered again, here or to another member. */
  forgetFrom(offset: bigint): void {
    for (const delivery of this.unacknowledged) delivery.forgetFrom(offset);
  }

  #first(marks: Iterable<Mark>, markOf: (open: Delivery<K, V, State>) => Mark | undefined): Mark {
    let first: Mark = { offset: BigInt(this.state.position), leaderEpoch: this.state.positionEpoch };
    for (const mark of marks) if (mark.offset < first.offset) first = mark;
    for (const open of this.open) {
      const mark = markOf(open);
      if (mark !== undefined && mark.offset < first.offset) first = mark;
    }
    return { offset: first.offset, leaderEpoch: first.leaderEpoch };
  }
}

/**
 * Consecutive records of one partition that have left the buffer. Its mark is that of the first unfinished one. The
 * application can change a record, so no public field of a record is read after the application has received it.
 */
export class Delivery<K, V, State extends Positioned> implements Mark {
  readonly progress: PartitionProgress<K, V, State>;
  offset = -1n;
  leaderEpoch = -1;
  /** Whether the first unfinished record is still waiting, was returned by a poll or a loop, or is in a handler. */
  stage: 'waiting' | 'returned' | 'running' | 'unacknowledged' | 'closed' = 'waiting';
  /** Empty while `unacknowledged`, because one record would keep a whole fetch response in memory. */
  #records: ConsumerRecord<K, V>[];
  #finishedCount = 0;
  #receivedCount = 0;
  #lastReceived = -1n;
  /** The offsets that were acknowledged, as long as that is not known from `offset`. */
  #acknowledged: Set<bigint> | undefined;

  /** Without records, the delivery stands for received ones, from `first` to `last`. */
  constructor(progress: PartitionProgress<K, V, State>, records: ConsumerRecord<K, V>[], first?: Mark, last?: bigint) {
    this.progress = progress;
    this.#records = records;
    if (first === undefined) {
      progress.open.add(this);
      this.#continue();
      return;
    }
    this.stage = 'unacknowledged';
    this.offset = first.offset;
    this.leaderEpoch = first.leaderEpoch;
    this.#lastReceived = last ?? first.offset;
    progress.unacknowledged.add(this);
    progress.finishing.onAwaited(this as AnyDelivery);
  }

  /** The first record that the application has not received. */
  get waiting(): ConsumerRecord<K, V> | undefined {
    return this.#records[this.#receivedCount];
  }

  get allWaiting(): ConsumerRecord<K, V>[] {
    return this.#records.slice(this.#receivedCount);
  }

  /** Hands the next record to the application. */
  take(stage: 'returned' | 'running'): ConsumerRecord<K, V> {
    const record = this.#records[this.#receivedCount++];
    assert(record !== undefined, 'only an open record reaches the application, and only once');
    this.#link(record);
    this.#onReceived(stage, record.offset);
    return record;
  }

  takeAll(): ConsumerRecord<K, V>[] {
    const records = this.allWaiting;
    const last = records.at(-1);
    if (last === undefined) return records;
    if (this.progress.finishing.mode === 'ranges') new Delivery(this.progress, [], records[0], last.offset);
    else for (const record of records) this.#link(record);
    this.#receivedCount += records.length;
    this.#onReceived('returned', last.offset);
    return records;
  }

  /** Finishes the records that the application has received before this offset, or all of them. */
  finish(before?: bigint): void {
    if (this.stage === 'waiting' || this.stage === 'closed') return;
    if (before === undefined || before > this.#lastReceived) this.#continue();
    else if (this.stage !== 'unacknowledged') this.#passWhile((offset) => offset < before);
    else if (before > this.offset) Object.assign(this, { offset: before, leaderEpoch: -1 });
  }

  /** Whether this received record is unfinished. */
  awaits(offset: bigint): boolean {
    return this.stage !== 'closed' && offset >= this.offset && !this.#acknowledged?.has(offset);
  }

  /** Finishes one received record, in any order. */
  acknowledge(offset: bigint): void {
    if (offset === this.offset && offset === this.#lastReceived) return void this.#continue();
    const acknowledged = (this.#acknowledged ?? new Set()).add(offset);
    this.#acknowledged = acknowledged;
    this.#passWhile((first) => acknowledged.delete(first));
  }

  forgetFrom(offset: bigint): void {
    if (this.offset >= offset) this.close();
    else if (this.#lastReceived >= offset) this.#lastReceived = offset - 1n;
  }

  /** Removes the waiting records. The caller must deliver them again or return them to the buffer at once. */
  removeWaiting(): ConsumerRecord<K, V>[] {
    const records = this.#records.splice(this.#receivedCount);
    if (this.stage === 'waiting') this.close();
    return records;
  }

  close(): void {
    const { progress, stage } = this;
    this.stage = 'closed';
    if (stage === 'unacknowledged') {
      progress.unacknowledged.delete(this);
      progress.finishing.onSettled(this as AnyDelivery);
    } else {
      this.#records = [];
      progress.open.delete(this);
    }
  }

  /** Lets `acknowledge` find the delivery of the record. */
  #link(record: ConsumerRecord<K, V>): void {
    const isExplicit = this.progress.finishing.mode === 'explicit';
    ReadRecord.setDelivery(record, isExplicit ? new Delivery(this.progress, noRecords, record) : this);
  }

  #onReceived(stage: 'returned' | 'running', offset: bigint): void {
    this.stage = stage;
    this.#lastReceived = offset;
    if (offset > this.progress.lastReceived) this.progress.lastReceived = offset;
  }

  #passWhile(isFinished: (offset: bigint) => boolean): void {
    for (; this.#finishedCount < this.#receivedCount; this.#finishedCount++) {
      const mark = ReadRecord.markOf(this.#records[this.#finishedCount] as ConsumerRecord<K, V>);
      if (!isFinished(mark.offset)) return void Object.assign(this, mark);
    }
    this.#continue();
  }

  #continue(): void {
    const next = this.waiting;
    if (next === undefined) return void this.close();
    this.stage = 'waiting';
    this.#finishedCount = this.#receivedCount;
    this.offset = next.offset;
    this.leaderEpoch = next.leaderEpoch;
  }
}

const noRecords: never[] = [];
