import type { ConsumerRecord } from '@naru/client';
import { Fifo } from '@naru/runtime';
import { type Awaitable, isPromise, notPromise, withBoth } from '../awaitable.ts';
import { messageOf } from '../errors.ts';
import { ownHeaders, type StreamRecord } from '../record.ts';
import { bytesFor, deserialized } from '../serialization/bytes.ts';
import type { SourceNode } from '../topology/node.ts';
import { deserializedOf, isFatal } from '../topology/result.ts';
import { Pending, serdeCallsMax } from './pending.ts';

/** A record as it was read from its topic. */
export type SourceRecord = Omit<ConsumerRecord, 'timestampType' | 'leaderEpoch' | 'error'> & {
  /** The progress of the task that wrote the record to a merged topic, if it differs from the timestamp. */
  readonly progress?: number | undefined;
  /** See `earlier/inflated-headers.ts`. */
  readonly mayBeInflated?: boolean;
};

type AnyRecord = StreamRecord<unknown, unknown>;

/** A source record together with its deserialized form. */
export interface QueuedRecord {
  readonly origin: SourceRecord;
  readonly record: AnyRecord;
  /** The deserialization error, if any. It is handled in order, after the preceding records. */
  readonly failure: Error | undefined;
}

/** The services that a queue needs from its task. */
export interface QueueHost {
  /** How far a timestamp may be ahead of the wall clock. */
  readonly aheadMaxMs: number;
  /** Whether an error handler or a dead letter may need a record as it was read. */
  readonly keepsOriginals?: boolean;
  now(): number;
  /** Pauses `lookAhead` until its next call. */
  readonly isTurnOver?: (() => boolean) | undefined;
  /** Called when an asynchronous deserializer has delivered the first record, or one that `lookAhead` needs. */
  onReady(queue: RecordQueue): void;
}

const unreadable: StreamRecord<null, null> = { key: null, value: null, timestamp: -1, headers: [] };
const unlimited: QueueHost = { aheadMaxMs: Number.POSITIVE_INFINITY, now: () => 0, onReady: () => {} };

/** The buffered records of a partition. The first is already deserialized, because its timestamp orders the queues. */
export class RecordQueue {
  readonly source: SourceNode;
  /** The highest timestamp of the dequeued records. */
  partitionTime = -1;
  /** The most recently dequeued record. */
  last: SourceRecord | undefined;
  readonly #host: QueueHost;
  #first: QueuedRecord | undefined;
  /** The records after `#first` that `lookAhead` has deserialized. */
  readonly #ahead = new Fifo<QueuedRecord>();
  /** The next records, for which an asynchronous deserializer was called. */
  readonly #reading = new Fifo<{ readonly origin: SourceRecord; readonly read: Pending<AnyRecord> }>();
  readonly #waiting = new Fifo<SourceRecord>();
  /** The first call runs alone, because it usually fetches a schema that the later calls find in a cache. */
  #callsMax = 1;
  /** The latest valid timestamp when the clock was last read. */
  #timestampMax = -1;
  /** The highest timestamp of `#first` and `#ahead`, or of a record before them. */
  #readTime = -1;
  #isLookingAhead = false;
  /** The last known timestamp, and the last record whose timestamp is below that of its predecessor. */
  #lastTime = -1;
  #lastDescent: SourceRecord | undefined;

  constructor(source: SourceNode, host = unlimited) {
    this.source = source;
    this.#host = host;
  }

  /** Undefined if the queue is empty, or its first record is waiting for an asynchronous deserializer. */
  get first(): QueuedRecord | undefined {
    return this.#first;
  }

  /** Whether a record that the task needs is waiting for an asynchronous deserializer. */
  get isReading(): boolean {
    return this.#needsRecord && this.#reading.length > 0 && this.#reading.at(0).read.outcome === undefined;
  }

  get firstOffset(): bigint | undefined {
    return (this.#first ?? this.#reading.first)?.origin.offset;
  }

  get length(): number {
    return Number(this.#first !== undefined) + this.#ahead.length + this.#reading.length + this.#waiting.length;
  }

  /** Whether the known timestamps of the buffered records never decrease. */
  get isOrdered(): boolean {
    return this.#lastDescent === undefined;
  }

  /** False if `timestamp` takes the partition time, which depends on whether the first record is dropped. */
  get canLookAhead(): boolean {
    return (this.source.timestamp?.length ?? 1) === 1;
  }

  push(record: SourceRecord): void {
    this.#waiting.push(record);
    if (this.source.timestamp === undefined) this.#noteTime(record, record.timestamp);
    if (this.#first === undefined) this.#fill();
  }

  shift(advancesTime = true): void {
    if (this.#first === undefined) return;
    this.last = this.#first.origin;
    if (advancesTime) this.partitionTime = Math.max(this.partitionTime, this.#first.record.timestamp);
    if (this.last === this.#lastDescent) this.#lastDescent = undefined;
    this.#first = this.#ahead.shift();
    if (this.#first === undefined) this.#readTime = -1;
    this.#isLookingAhead = false;
    this.#fill();
  }

  /** Finds the timestamps of the records behind the first one, and returns how many are known. */
  lookAhead(): number {
    if (this.source.timestamp === undefined) return this.length - 1;
    this.#isLookingAhead = true;
    this.#fill();
    return this.#ahead.length;
  }

  /** Returns one of these timestamps. */
  timeBehind(index: number): number {
    if (this.source.timestamp !== undefined) return this.#ahead.at(index).record.timestamp;
    const { length } = this.#reading;
    return (index < length ? this.#reading.at(index).origin : this.#waiting.at(index - length)).timestamp;
  }

  get #needsRecord(): boolean {
    return this.#first === undefined || this.#isLookingAhead;
  }

  #fill(): void {
    while (this.#needsRecord && this.#reading.length + this.#waiting.length > 0) {
      if (this.#reading.length === 0) this.#readNext();
      else if (!this.#takeRead()) return;
      if (this.#isLookingAhead && this.#host.isTurnOver?.()) return;
    }
  }

  /** Keeps an asynchronous deserializer busy. Returns false if it has not delivered the next record. */
  #takeRead(): boolean {
    while (this.#reading.length < this.#callsMax && this.#waiting.length > 0) {
      const origin = this.#waiting.shift() as SourceRecord;
      this.#await(origin, (async () => this.#deserialize(origin))());
    }
    const { origin, read } = this.#reading.at(0);
    if (read.outcome === undefined) return false;
    this.#reading.shift();
    this.#callsMax = serdeCallsMax;
    this.#append(
      'value' in read.outcome ? this.#timed(origin, read.outcome.value) : failed(origin, read.outcome.error),
    );
    return true;
  }

  #append(queued: QueuedRecord): void {
    if (this.#first === undefined) this.#first = queued;
    else this.#ahead.push(queued);
    if (this.source.timestamp === undefined) return;
    this.#readTime = Math.max(this.#readTime, queued.record.timestamp);
    this.#noteTime(queued.origin, queued.record.timestamp);
  }

  #noteTime(origin: SourceRecord, timestamp: number): void {
    if (timestamp < this.#lastTime) this.#lastDescent = origin;
    this.#lastTime = timestamp;
  }

  #readNext(): void {
    const origin = this.#waiting.shift() as SourceRecord;
    try {
      const record = this.#deserialize(origin);
      if (isPromise(record)) this.#await(origin, record);
      else this.#append(this.#timed(origin, record));
    } catch (cause) {
      this.#append(failed(origin, cause));
    }
  }

  #await(origin: SourceRecord, record: Promise<AnyRecord>): void {
    const read = new Pending(record, () => {
      if (!this.#needsRecord) return;
      this.#fill();
      if (this.#first !== undefined) this.#host.onReady(this);
    });
    this.#reading.push({ origin, read });
  }

  #deserialize(origin: SourceRecord): Awaitable<AnyRecord> {
    const { topic, timestamp } = origin;
    const { keepsOriginals } = this.#host;
    const key = keepsOriginals ? bytesFor(this.source.key, origin.key) : origin.key;
    const value = keepsOriginals ? bytesFor(this.source.value, origin.value) : origin.value;
    const headers = keepsOriginals ? ownHeaders(origin.headers) : origin.headers;
    return withBoth(
      deserialized(this.source.key, key, { topic, part: 'key', headers }),
      () => deserialized(this.source.value, value, { topic, part: 'value', headers }),
      (key, value) => ({ key: deserializedOf(key), value: deserializedOf(value), timestamp, headers }),
    );
  }

  #timed(origin: SourceRecord, read: AnyRecord): QueuedRecord {
    try {
      const timestamp = this.#timestampOf(read);
      if (timestamp > this.#timestampMax) this.#checkAhead(timestamp);
      const record = timestamp === read.timestamp ? read : { ...read, timestamp };
      return { origin, record, failure: undefined };
    } catch (cause) {
      return failed(origin, cause);
    }
  }

  #timestampOf(record: AnyRecord): number {
    const extract = this.source.timestamp;
    if (extract === undefined) {
      if (record.timestamp < 0) throw new RangeError(`its timestamp ${record.timestamp} is negative`);
      return record.timestamp;
    }
    const timestamp = notPromise(
      extract(record, Math.max(this.partitionTime, this.#readTime)),
      "the option 'timestamp'",
    );
    if (Number.isSafeInteger(timestamp)) return timestamp;
    throw new RangeError(`the option 'timestamp' returned ${timestamp}: it must return whole milliseconds`);
  }

  /** Stream time never decreases, so a single record from the future would close the windows of all later records. */
  #checkAhead(timestamp: number): void {
    const [{ aheadMaxMs }, now] = [this.#host, this.#host.now()];
    this.#timestampMax = now + aheadMaxMs;
    if (timestamp <= this.#timestampMax) return;
    throw new RangeError(
      `its timestamp ${timestamp} is ${timestamp - now} ms in the future, and 'maxTimestampAhead' allows ` +
        `${aheadMaxMs} ms. Skip such records with 'onDeserializationError' or 'deadLetter', or raise the limit`,
    );
  }
}

function failed(origin: SourceRecord, cause: unknown): QueuedRecord {
  if (isFatal(cause)) return { origin, record: unreadable, failure: cause };
  const reason = messageOf(cause);
  const failure = new Error(`cannot read ${origin.topic}-${origin.partition}@${origin.offset}: ${reason}`, { cause });
  // Logs and dead letters identify the kind of failure by this name.
  if (cause instanceof Error) failure.name = cause.name;
  return { origin, record: unreadable, failure };
}
