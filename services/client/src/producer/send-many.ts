import type { Runtime } from '@naru/runtime';
import { type KafkaError, SendManyError } from '../errors.ts';
import type { ProducerRecord, RecordMetadata } from '../producer-record.ts';
import { EventLoopShare } from '../rules/event-loop-share.ts';
import type { SendCallback } from './send-callback.ts';
import { checkNoScheduling } from './send-usage.ts';
import type { SendCall } from './waiting-send.ts';

/** Reading the clock for every record of an iterator would slow it down. */
const recordsPerCheck = 4;
/** A shorter call is not worth a pass over all batches. */
const longCallMs = 100;

/** The functions of a producer that `sendMany` and the stream need. */
export interface ListSender<K, V> {
  readonly runtime: Runtime;
  send(record: ProducerRecord<K, V>, callback: SendCallback, list?: SendCall): boolean;
  extendDeadlines(blockedMs: number): void;
  ready(topic: string): Promise<void>;
  /** Whether the metadata contains the topic. */
  isTopicKnown(topic: string): boolean;
}

/** See `Producer.sendMany`. `surplus` is a second argument, which JavaScript lets a caller pass. */
export async function sendMany<K, V>(
  producer: ListSender<K, V>,
  records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>,
  surplus: unknown,
): Promise<RecordMetadata[]> {
  checkNoScheduling('sendMany', surplus);
  if (!(Symbol.iterator in Object(records) || Symbol.asyncIterator in Object(records))) {
    throw new TypeError('sendMany takes a list of records, each with its topic: [{ topic, key, value }]');
  }
  const sends = new ListSends(producer);
  if (Array.isArray(records) || records instanceof Set) sends.sendAll([...records]);
  else if (Symbol.asyncIterator in Object(records)) {
    sends.shareEventLoop();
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
  /**
   * Undefined until a synchronous iterator first has to wait. So far, it is read during the call, and programs rely on
   * that when they reuse its source.
   */
  #eventLoop: EventLoopShare | undefined;
  #settledCount = 0;
  #onSettled: (() => void) | undefined;

  constructor(producer: ListSender<K, V>) {
    this.#producer = producer;
  }

  /** Takes all records now. Those for which there is no room wait in the producer. */
  sendAll(records: readonly ProducerRecord<K, V>[]): void {
    const { clock } = this.#producer.runtime;
    const list = { atMs: clock.monotonicMs(), isList: true };
    for (const record of records)
      this.#producer.send(record, this.#callbackFor(this.#produced.push(undefined) - 1), list);
    const blockedMs = clock.monotonicMs() - list.atMs;
    list.atMs += blockedMs;
    if (blockedMs >= longCallMs) this.#producer.extendDeadlines(blockedMs);
  }

  shareEventLoop(): void {
    this.#eventLoop ??= EventLoopShare.of(this.#producer.runtime);
  }

  /** Returns a promise if the next record must wait. */
  send(record: ProducerRecord<K, V>): Promise<void> | undefined {
    const index = this.#produced.push(undefined) - 1;
    const known = this.#missing.size === 0 ? undefined : this.#missing.get(record?.topic);
    if (known !== undefined && !this.#producer.isTopicKnown(record.topic)) {
      this.#fail(index, known);
      return this.#yieldIfDue();
    }
    const hasRoom = this.#producer.send(record, this.#callbackFor(index));
    return hasRoom ? this.#yieldIfDue() : this.#awaitRoom(record?.topic, index);
  }

  #yieldIfDue(): Promise<void> | undefined {
    return this.#produced.length % recordsPerCheck === 0 ? this.#eventLoop?.turnIfDue() : undefined;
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
    this.shareEventLoop();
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
