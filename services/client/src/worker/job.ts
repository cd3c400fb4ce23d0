import type { shares } from '@naru/rpc';
import { assert } from '@naru/runtime';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { KafkaError } from '../errors.ts';

export type JobPhase = 'waiting' | 'running' | 'delayed' | 'dead' | 'acknowledged' | 'sent' | 'ended';

/** The phases that may follow each phase. A lost lock ends a job in any of them. */
const nextPhases: Readonly<Record<JobPhase, readonly JobPhase[]>> = {
  /** The job waits for a handler, and may be returned instead. */
  waiting: ['running', 'acknowledged', 'ended'],
  running: ['delayed', 'dead', 'acknowledged', 'ended'],
  /** The worker keeps the lock during a delay that the leader cannot store. */
  delayed: ['waiting', 'acknowledged', 'ended'],
  /** The worker keeps the lock until it has written the dead letter. */
  dead: ['acknowledged', 'ended'],
  /** The final acknowledgement waits for the next request. */
  acknowledged: ['sent', 'ended'],
  /** Only the response determines the outcome. If another job has failed the request, it is repeated. */
  sent: ['acknowledged', 'ended'],
  /** The worker no longer holds the lock, although the handler may still be running. */
  ended: [],
};

export type AcquiredRecord = Pick<Job, 'record' | 'delivery' | 'undecodable'>;

/** The session that holds the lock of a job. */
export interface LockHolder {
  /** Whether the leader knows the acknowledgements `postpone` and `isolate`, which Naru 0.4 and Kafka do not. */
  readonly isExtended: boolean;
  onAcknowledged(job: Job): void;
  /** Tells the leader that the job runs alone, so that a crash counts against it. Resolves with the response. */
  isolate(job: Job): Promise<void>;
}

/** One delivery of a record, from its acquisition until its acknowledgement is confirmed or its lock is lost. */
export class Job {
  readonly record: ConsumerRecord;
  readonly offset: number;
  readonly delivery: shares.AcquiredRecords;
  /** Set if the batch cannot be decoded. The record then has only its origin. */
  readonly undecodable: KafkaError | undefined;
  readonly holder: LockHolder;
  /** The monotonic time of the acquisition, or of the request for the last confirmed renewal. */
  lockedMs: number;
  #phase: JobPhase = 'waiting';
  #acknowledgement: Pick<shares.ShareAcknowledgement, 'type' | 'delayMs'> | undefined;
  /** The bytes in the batch, which later deliveries share. Set when the job first runs. */
  #original: Pick<ConsumerRecord, 'key' | 'value' | 'headers'> | undefined;

  constructor({ record, delivery, undecodable }: AcquiredRecord, holder: LockHolder, lockedMs: number) {
    this.record = record;
    this.offset = Number(record.offset);
    this.delivery = delivery;
    this.undecodable = undecodable;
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
    return this.#original !== undefined;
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

  /** Gives the record its own copy of the original bytes, because deserializers and handlers may change them. */
  start(): void {
    const record: { -readonly [Field in keyof ConsumerRecord]: ConsumerRecord[Field] } = this.record;
    this.moveTo('running');
    if (record.error !== undefined) delete record.error;
    this.#original ??= { key: record.key, value: record.value, headers: record.headers };
    this.#copyTo(record);
  }

  /** Returns the record as it was delivered. */
  originalRecord(): ConsumerRecord {
    const record = Object.assign(Object.create(Object.getPrototypeOf(this.record)), this.record);
    this.#copyTo(record);
    return record;
  }

  toString(): string {
    return `the job at offset ${this.offset} of ${this.record.topic}-${this.record.partition}`;
  }

  #copyTo(record: Record<'key' | 'value' | 'headers', unknown>): void {
    const { key, value, headers } = this.#original ?? this.record;
    record.key = copyOf(key);
    record.value = copyOf(value);
    record.headers = headers.map(([name, bytes]) => [name, copyOf(bytes)]);
  }
}

function copyOf(bytes: Buffer | null): Buffer | null {
  if (bytes === null) return null;
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  return copy;
}
