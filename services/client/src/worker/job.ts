import type { shares } from '@naru/rpc';
import { assert } from '@naru/runtime';
import type { ConsumerRecord } from '../consumer-record.ts';
import type { KafkaError } from '../errors.ts';
import type { OriginalBatch } from './original-batch.ts';

export type JobPhase = 'waiting' | 'running' | 'delayed' | 'dead' | 'acknowledged' | 'sent' | 'ended';

/** The phases that may follow each phase. A lost lock ends a job in any of them. */
const nextPhases: Readonly<Record<JobPhase, readonly JobPhase[]>> = {
  /** The job waits for a handler, and may be returned instead. */
  waiting: ['running', 'acknowledged', 'ended'],
  running: ['delayed', 'dead', 'acknowledged', 'ended'],
  /** The worker keeps the lock during a delay that the leader cannot store. */
  delayed: ['waiting', 'dead', 'acknowledged', 'ended'],
  /** The worker keeps the lock until it has written the dead letter. */
  dead: ['acknowledged', 'ended'],
  /** The final acknowledgement waits for the next request. */
  acknowledged: ['sent', 'ended'],
  /** Only the response determines the outcome. If another job has failed the request, it is repeated. */
  sent: ['acknowledged', 'ended'],
  /** The worker no longer holds the lock, although the handler may still be running. */
  ended: [],
};

export type AcquiredRecord = Pick<Job, 'record' | 'delivery' | 'undecodable' | 'original'>;

/** The session that holds the lock of a job. */
export interface LockHolder {
  onAcknowledged(job: Job): void;
  /** Tells the leader that the job runs alone, so that a crash counts against it. Resolves with the response. */
  isolate(job: Job): Promise<void>;
}

/** One delivery of a record, from its acquisition until its acknowledgement is confirmed or its lock is lost. */
export class Job {
  /** The application receives this object and may change it. */
  record: ConsumerRecord;
  readonly origin: Omit<ConsumerRecord, 'key' | 'value' | 'headers' | 'error' | 'toJSON'>;
  readonly offset: number;
  readonly delivery: shares.AcquiredRecords;
  /** Set if the batch cannot be decoded. The record then has only its origin. */
  readonly undecodable: KafkaError | undefined;
  /** Set unless the record is undecodable. */
  readonly original: OriginalBatch | undefined;
  readonly holder: LockHolder;
  /** Set if the partition limits the running jobs of this key. `name` includes the partition. */
  readonly turn: { readonly name: string; readonly limit: number } | undefined;
  /** The monotonic time of the acquisition, or of the request for the last confirmed renewal. */
  lockedMs: number;
  #phase: JobPhase = 'waiting';
  #acknowledgement: Pick<shares.ShareAcknowledgement, 'type' | 'delayMs'> | undefined;
  #hasStarted = false;

  constructor(acquired: AcquiredRecord, holder: LockHolder, lockedMs: number, keyConcurrency?: number) {
    const { record, delivery, undecodable, original } = acquired;
    const { topic, partition, offset, timestamp, timestampType, leaderEpoch, key } = record;
    const isLimited = keyConcurrency !== undefined && key !== null && !delivery.isExhausted;
    this.turn = isLimited
      ? { name: `${topic} ${partition} ${key.toString('latin1')}`, limit: keyConcurrency }
      : undefined;
    this.record = record;
    this.origin = { topic, partition, offset, timestamp, timestampType, leaderEpoch };
    this.offset = Number(offset);
    this.delivery = delivery;
    this.undecodable = undecodable;
    this.original = original;
    this.holder = holder;
    this.lockedMs = lockedMs;
  }

  get phase(): JobPhase {
    return this.#phase;
  }

  get isEnded(): boolean {
    return this.#phase === 'ended';
  }

  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  get acknowledgement(): Pick<shares.ShareAcknowledgement, 'type' | 'delayMs'> | undefined {
    return this.#acknowledgement;
  }

  moveTo(phase: JobPhase): void {
    // The message is built only for a violation, because every job passes here four times.
    if (!nextPhases[this.#phase].includes(phase)) assert(false, `${this} cannot go from ${this.#phase} to ${phase}`);
    this.#phase = phase;
  }

  /** Queues the final acknowledgement, unless the lock is lost. */
  acknowledge(type: number, delayMs?: number): void {
    if (this.isEnded) return;
    assert(this.#acknowledgement === undefined, 'a job has one final acknowledgement');
    this.moveTo('acknowledged');
    this.#acknowledgement = { type, delayMs };
    this.holder.onAcknowledged(this);
  }

  start(): void {
    this.moveTo('running');
    if (this.#hasStarted) {
      // The earlier run has deserialized the record in place, or has added its error.
      this.restore(this.originalRecord());
      Reflect.deleteProperty(this.record, 'error');
    }
    this.#hasStarted = true;
  }

  /** The application may recognize its job by the object, which is therefore replaced only if it has been frozen. */
  restore(original: ConsumerRecord): void {
    if (!Object.entries(original).every(([name, value]) => Reflect.set(this.record, name, value)))
      this.record = original;
  }

  /** Returns a copy of the record as it was delivered. */
  originalRecord(): ConsumerRecord {
    const { key, value, headers } = this.original?.recordAt(this.offset) ?? this.record;
    const copy: object = Object.create(Object.getPrototypeOf(this.record));
    return Object.assign(copy, this.record, this.origin, { key, value, headers });
  }

  toString(): string {
    return `the job at offset ${this.offset} of ${this.origin.topic}-${this.origin.partition}`;
  }
}
