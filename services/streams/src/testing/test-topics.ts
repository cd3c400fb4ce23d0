import type { ConsumerRecord } from '@naru/client';
import { copyOfContent } from '@naru/client/internal';
import { type Awaitable, isPromise, withBoth } from '../awaitable.ts';
import { ownHeaders, type StreamRecord } from '../record.ts';
import { deserialized, serialized } from '../serialization/bytes.ts';
import type { AsyncDeserializer, AsyncSerializer } from '../serialization/serde-of.ts';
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
  readonly write: (record: Awaitable<ProducedRecord>) => void;
}

const textOrBytes: AsyncSerializer<never> = { serialize: (value: Uint8Array | string) => Buffer.from(value as string) };
const bytes: AsyncDeserializer<never> = { deserialize: (read) => read as never };

/** Returns a copy of the content, as a consumer would read it. */
export function asRead(record: ProducedRecord): Pick<ConsumerRecord, 'key' | 'value' | 'headers'> {
  return copyOfContent(record as Parameters<typeof copyOfContent>[0]);
}

/** An input topic of the topology under test. */
export class TestInputTopic<K, V> {
  readonly #topic: string;
  readonly #key: AsyncSerializer<K>;
  readonly #value: AsyncSerializer<V>;
  readonly #writer: TopicWriter;

  /** @internal */
  constructor(
    topic: string,
    {
      key = textOrBytes,
      value = textOrBytes,
    }: { readonly key?: AsyncSerializer<K>; readonly value?: AsyncSerializer<V> },
    writer: TopicWriter,
  ) {
    this.#topic = topic;
    this.#key = key;
    this.#value = value;
    this.#writer = writer;
  }

  /**
   * Writes and processes records one at a time. Rethrows any error of an operator.
   * With asynchronous serdes or functions, call `await driver.settled()` afterwards.
   */
  pipeInput(...records: readonly TestRecord<K, V>[]): void {
    const topic = this.#topic;
    for (const record of records) {
      const { key = null, value = null, timestamp = this.#writer.now(), headers: given = [] } = record;
      const headers = ownHeaders(given);
      this.#writer.write(
        withBoth(
          serialized(this.#key, key, { topic, part: 'key', headers }),
          () => serialized(this.#value, value, { topic, part: 'value', headers }),
          (keyBytes, valueBytes) => ({ topic, key: keyBytes, value: valueBytes, timestamp, headers }),
        ),
      );
    }
  }
}

/** An output topic of the topology under test. */
export class TestOutputTopic<K, V> {
  readonly #topic: string;
  readonly #key: AsyncDeserializer<K>;
  readonly #value: AsyncDeserializer<V>;
  readonly #written: () => ProducedRecord[];

  /** @internal */
  constructor(
    topic: string,
    { key = bytes, value = bytes }: { readonly key?: AsyncDeserializer<K>; readonly value?: AsyncDeserializer<V> },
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
    const record = this.#next();
    if (!isPromise(record)) return record;
    record.catch(() => {});
    throw new TypeError(`a deserializer of ${this.#topic} returned a promise: use await readRecordsAsync()`);
  }

  /** Returns all unread records. */
  readRecords(): StreamRecord<K | null, V | null>[] {
    return Array.from({ length: this.size }, () => this.readRecord());
  }

  /** Like `readRecords`, for asynchronous deserializers. */
  async readRecordsAsync(): Promise<StreamRecord<K | null, V | null>[]> {
    const records: StreamRecord<K | null, V | null>[] = [];
    while (this.size > 0) records.push(await this.#next());
    return records;
  }

  #next(): Awaitable<StreamRecord<K | null, V | null>> {
    const record = this.#written().shift();
    if (record === undefined)
      throw new RangeError(
        `the topic ${this.#topic} has no more records. ` +
          'With asynchronous serdes or functions, await driver.settled() first',
      );
    const { topic, timestamp } = record;
    const { key, value, headers } = asRead(record);
    return withBoth(
      deserialized(this.#key, key, { topic, part: 'key', headers }),
      () => deserialized(this.#value, value, { topic, part: 'value', headers }),
      (key, value) => ({ key, value, timestamp, headers }),
    );
  }
}
