import { type KafkaError, SendManyError } from '../errors.ts';
import type { ProducerRecord, RecordMetadata } from './producer-record.ts';
import type { SendCallback } from './send-callback.ts';

/** The functions of a producer that `sendMany` needs. */
export interface ListSender<K, V> {
  send(record: ProducerRecord<K, V>, callback: SendCallback): boolean;
  ready(topic: string): Promise<void>;
  /** Whether the metadata contains the topic. */
  isTopicKnown(topic: string): boolean;
  /** Waits for the topic as a record would, and throws the same error. */
  partitionsFor(topic: string): Promise<unknown>;
}

/** See `Producer.sendMany`. */
export async function sendMany<K, V>(
  producer: ListSender<K, V>,
  records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>,
): Promise<RecordMetadata[]> {
  if (!(Symbol.iterator in Object(records) || Symbol.asyncIterator in Object(records))) {
    throw new TypeError('sendMany takes a list of records, each with its topic: [{ topic, key, value }]');
  }
  const sends = new ListSends(producer);
  if (Array.isArray(records)) await sends.awaitTopics(records);
  if (Symbol.asyncIterator in Object(records)) {
    for await (const record of records) {
      const pause = sends.send(record);
      if (pause !== undefined) await pause;
    }
  } else {
    // `for await` would cost a promise and a microtask for each record.
    for (const record of records as Iterable<ProducerRecord<K, V>>) {
      const pause = sends.send(record);
      if (pause !== undefined) await pause;
    }
  }
  return sends.results();
}

/** The records of one `sendMany`, with their results by position. */
class ListSends<K, V> {
  readonly #producer: ListSender<K, V>;
  readonly #produced: (RecordMetadata | undefined)[] = [];
  readonly #failures: { index: number; error: KafkaError }[] = [];
  /**
   * Topics for which a record has already waited in vain. Further records fail immediately with the same error, instead
   * of each waiting in turn.
   */
  readonly #missing = new Map<string, KafkaError>();
  #settledCount = 0;
  #onSettled: (() => void) | undefined;

  constructor(producer: ListSender<K, V>) {
    this.#producer = producer;
  }

  /** Waits for all topics of a list at the same time, so that several missing topics cost only one wait. */
  async awaitTopics(records: readonly ProducerRecord<K, V>[]): Promise<void> {
    const unknown = unknownTopics(this.#producer, records);
    if (unknown.length < 2) return;
    const lookUp = (topic: string): Promise<unknown> =>
      this.#producer.partitionsFor(topic).catch((error: KafkaError) => this.#missing.set(topic, error));
    await Promise.all(unknown.map(lookUp));
  }

  /** Returns a promise if the next record must wait. */
  send(record: ProducerRecord<K, V>): Promise<void> | undefined {
    const index = this.#produced.push(undefined) - 1;
    const known = this.#missing.size === 0 ? undefined : this.#missing.get(record?.topic);
    if (known !== undefined && !this.#producer.isTopicKnown(record.topic)) {
      this.#fail(index, known);
      return undefined;
    }
    const hasRoom = this.#producer.send(record, this.#callbackFor(index));
    return hasRoom ? undefined : this.#awaitRoom(record.topic, index);
  }

  /** The callback must not refer to the record, which would then survive garbage collections until its response. */
  #callbackFor(index: number): SendCallback {
    return (error, metadata) => {
      if (error !== null) return this.#fail(index, error);
      this.#produced[index] = metadata;
      this.#settle();
    };
  }

  async #awaitRoom(topic: string, index: number): Promise<void> {
    await this.#producer.ready(topic);
    if (this.#producer.isTopicKnown(topic)) return;
    const failure = this.#failures.findLast((each) => each.index === index);
    if (failure !== undefined) this.#missing.set(topic, failure.error);
  }

  /**
   * Resolves when all records have succeeded. If any record fails, throws a `SendManyError` after all records have
   * completed.
   */
  async results(): Promise<RecordMetadata[]> {
    if (this.#settledCount < this.#produced.length) {
      await new Promise<void>((resolve) => {
        this.#onSettled = resolve;
      });
    }
    const produced = this.#produced;
    const failures = this.#failures;
    const [first] = failures;
    if (first === undefined) return produced as RecordMetadata[];
    failures.sort((a, b) => a.index - b.index);
    throw new SendManyError(
      `${failures.length} of ${produced.length} records failed; the first error: ${first.error.message}`,
      {
        cause: first.error,
        outcome: failures.some(({ error }) => error.outcome === 'indefinite') ? 'indefinite' : 'definite',
        produced,
        failures,
      },
    );
  }

  #fail(index: number, error: KafkaError): void {
    this.#failures.push({ index, error });
    this.#settle();
  }

  #settle(): void {
    if (++this.#settledCount === this.#produced.length) this.#onSettled?.();
  }
}

function unknownTopics<K, V>(producer: ListSender<K, V>, records: readonly ProducerRecord<K, V>[]): readonly string[] {
  const topics = new Set<string>();
  let last: string | undefined;
  for (const record of records) {
    // Invalid records are reported when they are sent.
    const topic = record?.topic;
    if (topic === last || typeof topic !== 'string') continue;
    last = topic;
    if (topic !== '' && !producer.isTopicKnown(topic)) topics.add(topic);
  }
  return [...topics];
}
