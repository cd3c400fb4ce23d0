import type { ConsumerRecord } from '@naru/client';
import { Fifo } from '@naru/runtime';
import type { StreamRecord } from '../record.ts';
import { fromBytes } from '../serialization/bytes.ts';
import type { SourceNode } from '../topology/node.ts';

/** A record as it was read from its topic. */
export type SourceRecord = Omit<ConsumerRecord, 'timestampType' | 'leaderEpoch' | 'error'>;

/** A source record together with its deserialized form. */
export interface QueuedRecord {
  readonly origin: SourceRecord;
  readonly record: StreamRecord<unknown, unknown>;
  /** The deserialization error, if any. It is handled in order, after the preceding records. */
  readonly failure: Error | undefined;
}

const unreadable: StreamRecord<null, null> = { key: null, value: null, timestamp: -1, headers: [] };

/** The buffered records of a partition. The first is already deserialized, because its timestamp orders the queues. */
export class RecordQueue {
  readonly source: SourceNode;
  /** The highest timestamp of the dequeued records. */
  partitionTime = -1;
  /** The most recently dequeued record. */
  last: SourceRecord | undefined;
  readonly #waiting = new Fifo<SourceRecord>();
  #first: QueuedRecord | undefined;

  constructor(source: SourceNode) {
    this.source = source;
  }

  get first(): QueuedRecord | undefined {
    return this.#first;
  }

  get length(): number {
    return this.#first === undefined ? 0 : this.#waiting.length + 1;
  }

  push(record: SourceRecord): void {
    if (this.#first === undefined) this.#first = this.#read(record);
    else this.#waiting.push(record);
  }

  shift(): void {
    if (this.#first === undefined) return;
    this.last = this.#first.origin;
    this.partitionTime = Math.max(this.partitionTime, this.#first.record.timestamp);
    const next = this.#waiting.shift();
    this.#first = next === undefined ? undefined : this.#read(next);
  }

  #read(origin: SourceRecord): QueuedRecord {
    const { topic, timestamp, headers } = origin;
    try {
      const key = fromBytes(this.source.key, origin.key, { topic, part: 'key', headers });
      const value = fromBytes(this.source.value, origin.value, { topic, part: 'value', headers });
      return { origin, record: this.#timed({ key, value, timestamp, headers }), failure: undefined };
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      const failure = new Error(`cannot read ${topic}-${origin.partition}@${origin.offset}: ${reason}`, { cause });
      // Logs and dead letters identify the kind of failure by this name.
      if (cause instanceof Error) failure.name = cause.name;
      return { origin, record: unreadable, failure };
    }
  }

  #timed(record: StreamRecord<unknown, unknown>): StreamRecord<unknown, unknown> {
    const extract = this.source.timestamp;
    if (extract === undefined) {
      if (record.timestamp < 0) throw new RangeError(`its timestamp ${record.timestamp} is negative`);
      return record;
    }
    const timestamp = extract(record, this.partitionTime);
    if (Number.isSafeInteger(timestamp)) return { ...record, timestamp };
    throw new RangeError(`the option 'timestamp' returned ${timestamp}: it must return whole milliseconds`);
  }
}
