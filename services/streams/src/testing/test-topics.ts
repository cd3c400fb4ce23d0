import type { ConsumedHeader, Deserializer, Serializer } from '@naru/client';
import type { StreamRecord } from '../record.ts';
import { fromBytes, toBytes } from '../serialization/bytes.ts';
import type { ProducedRecord } from '../tasks/task-host.ts';

/** A record for `pipeInput`. */
export interface TestRecord<K, V> {
  /** Default: null. */
  readonly key?: K | null | undefined;
  /** Default: null. */
  readonly value?: V | null | undefined;
  /** Milliseconds since the epoch; default: the wall-clock time of the driver. */
  readonly timestamp?: number | undefined;
  readonly headers?: readonly (readonly [name: string, value: Uint8Array | string | null])[] | undefined;
}

interface TopicWriter {
  readonly now: () => number;
  readonly write: (record: ProducedRecord) => void;
}

const textOrBytes: Serializer<never> = { serialize: (value: Uint8Array | string) => Buffer.from(value as string) };
const bytes: Deserializer<never> = { deserialize: (read) => read as never };

/** An input topic of the topology under test. */
export class TestInputTopic<K, V> {
  readonly #topic: string;
  readonly #key: Serializer<K>;
  readonly #value: Serializer<V>;
  readonly #writer: TopicWriter;

  /** @internal */
  constructor(
    topic: string,
    { key = textOrBytes, value = textOrBytes }: { readonly key?: Serializer<K>; readonly value?: Serializer<V> },
    writer: TopicWriter,
  ) {
    this.#topic = topic;
    this.#key = key;
    this.#value = value;
    this.#writer = writer;
  }

  /** Writes and processes records one at a time. Rethrows any error of an operator. */
  pipeInput(...records: readonly TestRecord<K, V>[]): void {
    const topic = this.#topic;
    for (const { key = null, value = null, timestamp = this.#writer.now(), headers: given = [] } of records) {
      const headers = given.map(([name, content]): [string, typeof content] => [name, content]);
      this.#writer.write({
        topic,
        key: toBytes(this.#key, key, { topic, part: 'key', headers }),
        value: toBytes(this.#value, value, { topic, part: 'value', headers }),
        timestamp,
        headers,
      });
    }
  }
}

/** An output topic of the topology under test. */
export class TestOutputTopic<K, V> {
  readonly #topic: string;
  readonly #key: Deserializer<K>;
  readonly #value: Deserializer<V>;
  readonly #written: () => ProducedRecord[];

  /** @internal */
  constructor(
    topic: string,
    { key = bytes, value = bytes }: { readonly key?: Deserializer<K>; readonly value?: Deserializer<V> },
    written: () => ProducedRecord[],
  ) {
    this.#topic = topic;
    this.#key = key;
    this.#value = value;
    this.#written = written;
  }

  /** The number of unread records. */
  get size(): number {
    return this.#written().length;
  }

  /** Returns the next record. Throws if there is none. */
  readRecord(): StreamRecord<K | null, V | null> {
    const record = this.#written().shift();
    if (record === undefined) throw new RangeError(`the topic ${this.#topic} has no more records`);
    const { topic, timestamp } = record;
    const headers = record.headers.map(
      ([name, value]): ConsumedHeader => [name, value === null ? null : Buffer.from(value)],
    );
    return {
      key: fromBytes(this.#key, record.key, { topic, part: 'key', headers }),
      value: fromBytes(this.#value, record.value, { topic, part: 'value', headers }),
      timestamp,
      headers,
    };
  }

  /** Returns all unread records. */
  readRecords(): StreamRecord<K | null, V | null>[] {
    return Array.from({ length: this.size }, () => this.readRecord());
  }
}
