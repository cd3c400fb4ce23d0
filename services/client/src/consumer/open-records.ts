import { assert } from '@naru/runtime';
import type { ConsumerRecord } from '../consumer-record.ts';
import type { Mark, Open } from './partition-progress.ts';
import type { PartitionState } from './partition-state.ts';

/**
 * Open records of one partition, in order. The application can change a record, so only this object identifies the
 * records, and no field of a record is read after the application has received it.
 */
export class OpenRecords<K, V> implements Open<K, V> {
  readonly state: PartitionState<K, V>;
  offset = -1n;
  leaderEpoch = -1;
  stage: Open<K, V>['stage'] = 'waiting';
  #records: ConsumerRecord<K, V>[];
  #takenCount = 0;
  #lastTaken = -1n;
  #lastTicket: { settle(): boolean } | undefined;

  constructor(state: PartitionState<K, V>, records: ConsumerRecord<K, V>[]) {
    this.state = state;
    this.#records = records;
    state.progress.open.add(this);
    this.#continue();
  }

  /** The first record that the application has not received. */
  get waiting(): ConsumerRecord<K, V> | undefined {
    return this.#records[this.#takenCount];
  }

  get allWaiting(): ConsumerRecord<K, V>[] {
    return this.#records.slice(this.#takenCount);
  }

  /** Hands the next record to the application. */
  take(stage: 'returned' | 'running'): ConsumerRecord<K, V> {
    const record = this.#records[this.#takenCount++];
    assert(record !== undefined, 'only an open record reaches the application, and only once');
    this.#lastTaken = record.offset;
    this.#lastTicket = this.state.progress.unacknowledged?.add(record);
    this.stage = stage;
    return record;
  }

  takeAll(): ConsumerRecord<K, V>[] {
    const records = this.allWaiting;
    if (records.length === 0) return records;
    const { unacknowledged } = this.state.progress;
    if (unacknowledged !== undefined) for (const record of records.slice(0, -1)) unacknowledged.add(record);
    this.#takenCount += records.length - 1;
    this.take('returned');
    this.#records = [];
    return records;
  }

  /** Marks the records that the application has received as done. */
  finish(): void {
    if (this.stage === 'returned' || this.stage === 'running') this.#continue();
  }

  /** Called when the record of a handler has a dead letter, or waits again. */
  needsNoAcknowledgement(): void {
    this.#lastTicket?.settle();
  }

  /** A commit of the application declares the returned records before its offset done. */
  onCommitted({ offset, leaderEpoch }: Mark): void {
    if (this.stage !== 'returned' || offset <= this.offset) return;
    if (offset > this.#lastTaken) this.finish();
    else Object.assign(this, { offset, leaderEpoch });
  }

  /** Lets the record of a failed handler wait again. */
  reopen(restored: ConsumerRecord<K, V>): void {
    assert(this.stage === 'running' && restored.offset === this.offset, 'only the record of a handler is reopened');
    this.needsNoAcknowledgement();
    this.close();
    new OpenRecords(this.state, [restored]);
  }

  /** Removes the waiting records. The caller must open them again or return them to the buffer at once. */
  removeWaiting(): ConsumerRecord<K, V>[] {
    const records = this.#records.splice(this.#takenCount);
    if (this.stage === 'waiting') this.close();
    return records;
  }

  close(): void {
    this.stage = 'closed';
    this.#records = [];
    this.state.progress.open.delete(this);
  }

  #continue(): void {
    const next = this.waiting;
    if (next === undefined) return void this.close();
    this.stage = 'waiting';
    this.offset = next.offset;
    this.leaderEpoch = next.leaderEpoch;
  }
}
