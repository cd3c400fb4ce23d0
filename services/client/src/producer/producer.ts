import { batchHeaderBytes, type HeaderEntry, recordBytesMax } from '@naru/record';
import { sleep } from '@naru/runtime';
import { abortable } from '../abortable.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { PartitionInfo } from '../cluster/metadata.ts';
import { compressionLevel, type ProducerConfig } from '../config.ts';
import type { OffsetToCommit } from '../consumer/groups/committed-offset.ts';
import { channels } from '../diagnostics/channels.ts';
import {
  BufferExhaustedError,
  IllegalStateError,
  KafkaError,
  RecordTooLargeError,
  SerializationError,
  UnknownTopicOrPartitionError,
} from '../errors.ts';
import { errorFromRpc } from '../errors-from-wire.ts';
import type { Serializer } from '../serialization/serde.ts';
import { partitionKey } from '../topic-partition.ts';
import { checkOptions, checkPartitions, checkTopic, mustBe } from '../usage.ts';
import { Accumulator, type OutgoingRecord } from './accumulator.ts';
import type { PartitionFunction } from './partitioner.ts';
import type { CloseOptions, ProducerHealth } from './producer-options.ts';
import type { ProducerRecord, RecordMetadata } from './producer-record.ts';
import { RecordEncoder } from './record-encoder.ts';
import { recordStream } from './record-stream.ts';
import type { SendCallback } from './send-callback.ts';
import { sendMany } from './send-many.ts';
import { Sender, type SenderCounters } from './sender.ts';
import { TopicRouter } from './topic-router.ts';
import { checkGroup, type GroupOfOffsets } from './transactions/group-of-offsets.ts';
import { runTransaction } from './transactions/run-transaction.ts';
import { Transaction } from './transactions/transaction.ts';
import { type OpenTransaction, Transactions } from './transactions/transactions.ts';
import { type WaitingSend, WaitingSends } from './waiting-sends.ts';

/** Maximum number of sends that wait for metadata or buffer memory. Further sends fail immediately. */
export const waitingSendsMax = 1_000_000;

export interface ProducerParts<K, V> {
  readonly keySerializer: Serializer<K> | undefined;
  readonly valueSerializer: Serializer<V> | undefined;
  readonly partitioner: PartitionFunction | undefined;
}

/**
 * Sends records to topics. Connects at the first send. Records of one partition are written in the order of the calls,
 * even when some are retried.
 *
 * The path of a record: `send` serializes it, chooses its partition and copies it into that partition's open batch
 * (`Accumulator`). When the batch is full or `linger.ms` have passed, the `Sender` puts it into a request to the
 * leader. The answer settles all records of the batch.
 */
export class Producer<K = Uint8Array | string, V = Uint8Array | string> {
  readonly #cluster: Cluster;
  readonly #config: ProducerConfig;
  readonly #encoder: RecordEncoder<K, V>;
  readonly #accumulator: Accumulator;
  readonly #sender: Sender;
  readonly #router: TopicRouter;
  /** Undefined without a `transactional.id`. */
  readonly #transactions: Transactions | undefined;
  /** Sends that wait for buffer memory, in order. */
  readonly #waiting: WaitingSends;
  /**
   * Sends that wait for metadata, in order: by topic, or by partition (`partitionKey`) when the topic exists without
   * this partition. The latter do not delay sends to other partitions.
   */
  readonly #waitingForMetadata = new Map<string, WaitingSends>();
  readonly #recordBytesLimit: number;
  #progress: (() => void)[] = [];
  #isClosing = false;
  #hasWarnedOfMissingValue = false;
  #closed: Promise<void> | undefined;

  /** @internal Created by `Client.producer`. */
  constructor(cluster: Cluster, config: ProducerConfig, parts: ProducerParts<K, V>) {
    this.#cluster = cluster;
    this.#config = config;
    this.#encoder = new RecordEncoder(parts.keySerializer, parts.valueSerializer, (topic) => this.#onNoValue(topic));
    this.#recordBytesLimit = Math.min(config['max.request.size'], config['buffer.memory']) - batchHeaderBytes;
    const { runtime } = cluster;
    this.#accumulator = new Accumulator(
      {
        batchBytes: Math.min(config['batch.size'], config['max.request.size'], config['buffer.memory']),
        lingerMs: config['linger.ms'],
        bufferBytes: config['buffer.memory'],
        deliveryTimeoutMs: config['delivery.timeout.ms'],
        compression: config['compression.type'],
        compressionLevel: compressionLevel(config),
        isIdempotent: config['enable.idempotence'],
        isTransactional: config['transactional.id'] !== '',
        clientId: config['client.id'],
      },
      {
        onReady: () => this.#sender.wake(),
        onReadyAt: (atMs) => this.#sender.wakeAt(atMs),
        onReleased: () => this.#admitWaiting(),
      },
      () => runtime.clock.monotonicMs(),
    );
    if (config['transactional.id'] !== '') {
      this.#transactions = new Transactions(cluster, config, {
        flush: () => this.flush(),
        abandon: (error) => {
          this.#failWaiting(() => error);
          this.#sender.abandon(error);
        },
      });
    }
    this.#sender = new Sender(
      cluster,
      this.#accumulator,
      {
        acks: config.acks === 'all' ? -1 : Number(config.acks),
        requestBytesMax: config['max.request.size'],
        openRequestsMax: config['max.in.flight.requests.per.connection'],
        requestTimeoutMs: config['request.timeout.ms'],
        retriesMax: config.retries,
        isIdempotent: config['enable.idempotence'],
        transactions: this.#transactions,
      },
      () => this.#onProgress(),
    );
    this.#router = new TopicRouter(cluster, this.#accumulator, config, parts.partitioner);
    const timeoutError = (send: WaitingSend): KafkaError => {
      const { reason } = cluster.problems;
      const cause = reason === undefined ? '' : `; ${reason}`;
      return new BufferExhaustedError(`buffer.memory was full for max.block.ms${cause}`, { topic: send.topic });
    };
    this.#waiting = new WaitingSends(runtime, timeoutError, () => this.#onProgress());
  }

  /**
   * Sends a record. With a callback, no promise is created, and `false` says that the record is waiting for buffer
   * memory or metadata, or that a transaction needs the event loop to send: continue after `ready(record.topic)`.
   * Without one, the promise resolves when the record is acknowledged as `acks` requires.
   *
   * Throws `BufferExhaustedError` after `max.block.ms`, `RecordTooLargeError`, `SerializationError`, `TimeoutError`
   * after `delivery.timeout.ms`, or the broker's error. `error.outcome` says whether the record may have been written.
   */
  send(record: ProducerRecord<K, V>, callback: SendCallback): boolean;
  /**
   * Sends a record and resolves when it is acknowledged as `acks` requires. Aborting cancels a record that is still
   * waiting for buffer memory or metadata.
   */
  send(record: ProducerRecord<K, V>, options?: { readonly signal?: AbortSignal }): Promise<RecordMetadata>;
  send(
    record: ProducerRecord<K, V>,
    how?: SendCallback | { readonly signal?: AbortSignal },
  ): boolean | Promise<RecordMetadata> {
    if (typeof how === 'function') {
      return this.#offer(record, how);
    }
    return new Promise((resolve, reject) => {
      const signal = how?.signal;
      if (signal?.aborted) return reject(signal.reason);
      const waiting = this.#send(record, (error, metadata) =>
        error === null ? resolve(metadata as RecordMetadata) : reject(error),
      );
      if (waiting !== undefined && signal !== undefined) this.#cancelOnAbort(waiting, signal, reject);
    });
  }

  /**
   * Sends all records and resolves with their metadata in the same order. An async iterable is read only as fast as
   * buffer memory becomes available. When all records have succeeded or failed and at least one has failed, throws a
   * `SendManyError` that lists both.
   */
  sendMany(records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>): Promise<RecordMetadata[]> {
    return this.#sendMany(records);
  }

  #sendMany(
    records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>,
    transaction?: OpenTransaction,
  ): Promise<RecordMetadata[]> {
    const sender = {
      send: (record: ProducerRecord<K, V>, callback: SendCallback) => this.#offer(record, callback, transaction),
      ready: (topic: string) => this.ready(topic),
      isTopicKnown: (topic: string) => this.#isTopicKnown(topic),
      partitionsFor: (topic: string) => this.partitionsFor(topic),
    };
    return sendMany(sender, records);
  }

  /**
   * Returns a writable stream of records with back-pressure by `buffer.memory`. The first failed record puts it into
   * the errored state. Closing it flushes the producer.
   */
  stream(): WritableStream<ProducerRecord<K, V>> {
    return recordStream(this);
  }

  /** Resolves when no send is waiting for buffer memory, or for metadata of `topic` (default: of any topic). */
  async ready(topic?: string): Promise<void> {
    const pause = this.#transactions?.pauses.current;
    if (pause !== undefined) await pause;
    const topics = this.#waitingForMetadata;
    const isAnyWaiting = (): boolean => [...topics.keys()].some((key) => !key.includes('/'));
    const isTopicWaiting = (): boolean => (topic === undefined ? isAnyWaiting() : topics.has(topic));
    while (this.#waiting.size > 0 || isTopicWaiting()) await this.#nextProgress();
  }

  /**
   * Sends all buffered records without lingering. Resolves when every record that was sent before this call has
   * succeeded or failed.
   */
  flush(options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    return abortable(this.#flush(), options.signal);
  }

  /**
   * Runs the function in a transaction of its own: commits when it returns, and aborts when it throws. The function
   * sends with the `Transaction` that it gets. Transactions of one producer follow one another, so the function must
   * not wait for another one. Throws the function's error, or that of `commitTransaction` after an abort.
   */
  transaction<Result>(work: (transaction: Transaction<K, V>) => Result | Promise<Result>): Promise<Result>;
  /** Begins a transaction that ends with its `commit` or `abort`, as in KafkaJS. */
  transaction(): Promise<Transaction<K, V>>;
  async transaction<Result>(
    work?: (transaction: Transaction<K, V>) => Result | Promise<Result>,
  ): Promise<Result | Transaction<K, V>> {
    const usage = 'transaction takes a function: transaction(async (t) => { await t.send(record); })';
    mustBe(work === undefined || typeof work === 'function', usage);
    const transactions = this.#needTransactions('transaction');
    const open = await transactions.begin(true);
    const transaction = new Transaction<K, V>({
      timeoutMs: this.#config['transaction.timeout.ms'],
      send: (record, callback) => this.#offer(record, callback, open),
      sendMany: (records) => open.include(this.#sendMany(records, open)),
      sendOffsets: (offsets, group) => this.#sendOffsets('sendOffsets', offsets, group, open),
      commit: () => transactions.commit(open),
      abort: () => transactions.abort(open),
      isActive: () => transactions.isActive(open),
    });
    return work === undefined ? transaction : runTransaction(transaction, work, this.#cluster.logger);
  }

  /**
   * Gets the producer's epoch. Other producers with this `transactional.id` are fenced, and their open transaction is
   * aborted. Optional: the first transaction does it, too.
   */
  async initTransactions(): Promise<void> {
    await this.#needTransactions('initTransactions').init();
  }

  /** Begins a transaction, to which `send` adds records until it is committed or aborted. */
  async beginTransaction(): Promise<void> {
    await this.#needTransactions('beginTransaction').begin(false);
  }

  /**
   * Adds offsets of a consumer group to the transaction: those of the next records to read. `group` is
   * `consumer.groupMetadata()`.
   */
  async sendOffsetsToTransaction(offsets: readonly OffsetToCommit[], group: GroupOfOffsets): Promise<void> {
    await this.#sendOffsets('sendOffsetsToTransaction', offsets, group);
  }

  /**
   * Commits all records and offsets of the transaction, or none. Sends buffered records first. Throws
   * `TransactionAbortableError` if one of them has failed (abort, then begin again), `UnknownTransactionEndError` when
   * no coordinator has answered for `max.block.ms` (call it again to learn the end), or a fatal error, for instance
   * `ProducerFencedError`.
   */
  async commitTransaction(): Promise<void> {
    await this.#needTransactions('commitTransaction').commit(undefined);
  }

  /** Aborts the transaction. Its records that are not acknowledged yet fail with a `TransactionAbortedError`. */
  async abortTransaction(): Promise<void> {
    await this.#needTransactions('abortTransaction').abort(undefined);
  }

  async #sendOffsets(
    call: string,
    offsets: readonly OffsetToCommit[],
    group: GroupOfOffsets,
    transaction?: OpenTransaction,
  ): Promise<void> {
    checkPartitions(call, offsets, ', offset: 5n');
    checkGroup(call, group);
    await this.#needTransactions(call).sendOffsets(transaction, offsets, group);
  }

  #needTransactions(call: string): Transactions {
    if (this.#transactions !== undefined) return this.#transactions;
    throw new IllegalStateError(`${call} needs a 'transactional.id': client.producer({ transactionalId: 'shop-1' })`);
  }

  /** Returns the topic's partitions with their leaders. Waits up to `max.block.ms` for the metadata. */
  async partitionsFor(topic: string): Promise<readonly PartitionInfo[]> {
    checkTopic('partitionsFor', topic);
    const deadlineMs = this.#cluster.nowMs() + this.#config['max.block.ms'];
    return (await this.#cluster.topic(topic, deadlineMs)).partitions;
  }

  /** Available bytes of `buffer.memory`. */
  get bufferAvailableBytes(): number {
    return this.#accumulator.freeBytes;
  }

  /** Numbers of requests, bytes on the wire, retried batches and failed batches since the producer was created. */
  get counters(): Readonly<SenderCounters> {
    return this.#sender.counters;
  }

  /** Returns the state of the producer, for health checks. */
  health(): ProducerHealth {
    const error = this.#sender.fatalError ?? this.#transactions?.fatal;
    const reason = error?.message ?? this.#cluster.problems.reason;
    if (this.#isClosing) return { status: 'closed', reason: undefined, error };
    return { status: error !== undefined ? 'failed' : reason === undefined ? 'ready' : 'waiting', reason, error };
  }

  /**
   * Sends all buffered records, then closes the producer. Waits for a running function of `transaction`, and aborts a
   * transaction that was begun in another way. Records that are pending after `timeoutMs` fail, and
   * `error.outcome` says whether they may have been written.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions('close', options);
    this.#closed ??= this.#close(options.timeoutMs);
    return this.#closed;
  }

  /** Same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(timeoutMs: number | undefined): Promise<void> {
    // The brokers abort a transaction that lasts longer.
    await this.#transactions?.close(timeoutMs ?? this.#config['transaction.timeout.ms']);
    this.#isClosing = true;
    const flushed = this.flush().then(() => this.#sender.finish());
    if (timeoutMs === undefined) {
      await flushed;
    } else {
      const finished = new AbortController();
      const timeout = sleep(this.#cluster.runtime.timers, timeoutMs, finished.signal).catch(() => {});
      await Promise.race([flushed, timeout]);
      finished.abort();
    }
    const definite = (): KafkaError => new IllegalStateError('the producer was closed before the record was sent');
    this.#failWaiting(definite);
    this.#waitingForMetadata.clear();
    this.#sender.close(
      (outcome) => new IllegalStateError('the producer was closed before the record was acknowledged', { outcome }),
    );
    this.#router.close();
    await this.#cluster.close();
  }

  #failWaiting(error: () => KafkaError): void {
    this.#waiting.failAll(error);
    for (const sends of this.#waitingForMetadata.values()) sends.failAll(error);
  }

  async #flush(): Promise<void> {
    this.#accumulator.flushes++;
    this.#sender.wake();
    try {
      const left = async (all: Iterable<WaitingSends>): Promise<void> => {
        for (const sends of all) {
          const entered = sends.enteredCount;
          while (sends.leftCount < entered) await this.#nextProgress();
        }
      };
      await left([...this.#waitingForMetadata.values()]);
      // Sends whose topic exists without their partition have moved to another queue meanwhile.
      await left([...this.#waitingForMetadata.values(), this.#waiting]);
      const target = this.#accumulator.lastSequence;
      while (!this.#accumulator.isSettledUpTo(target)) await this.#nextProgress();
    } finally {
      this.#accumulator.flushes--;
    }
  }

  /** Sends the record. Returns false if the next one should wait for `ready`. */
  #offer(record: ProducerRecord<K, V>, callback: SendCallback, transaction?: OpenTransaction): boolean {
    return this.#send(record, callback, transaction) === undefined && this.#transactions?.pauses.current === undefined;
  }

  /**
   * Returns the waiting send if the record could not be added to a batch yet. Errors are passed to the callback and
   * never thrown.
   */
  #send(record: ProducerRecord<K, V>, callback: SendCallback, transaction?: OpenTransaction): WaitingSend | undefined {
    let settle = callback;
    try {
      if (this.#transactions !== undefined) settle = this.#transactions.admit(transaction, callback);
      return this.#sendOrThrow(record, settle);
    } catch (error) {
      const failure = asSendError(error, record?.topic);
      queueMicrotask(() => settle(failure, undefined));
      return undefined;
    }
  }

  #sendOrThrow(record: ProducerRecord<K, V>, callback: SendCallback): WaitingSend | undefined {
    const { key, value, headers: ownHeaders } = this.#encoder.encode(record);
    const { topic } = record;
    const headers = channels.send.hasSubscribers ? this.#announce(topic, key, value, ownHeaders) : ownHeaders;
    const bytesMax = recordBytesMax(key, value, headers);
    this.#check(record, bytesMax);
    this.#transactions?.pauses.count(bytesMax);
    const timestampMs = record.timestamp ?? this.#cluster.runtime.clock.wallMs();
    const partition = record.partition ?? -1;
    const outgoing: OutgoingRecord = { topic, partition, key, value, headers, timestampMs, bytesMax, callback };
    const mustWait = this.#waiting.size > 0 || this.#earlierSends(topic, partition) !== undefined;
    if (!mustWait && this.#append(outgoing)) return undefined;
    const deadlineMs = this.#cluster.nowMs() + this.#config['max.block.ms'];
    const send: WaitingSend = { ...outgoing, deadlineMs, isWaiting: true };
    this.#wait(send);
    return send;
  }

  /** Adds the record to a batch of its partition. Returns false when metadata or buffer memory is missing. */
  #append(record: OutgoingRecord): boolean {
    const queue = this.#router.find(record.topic, record.partition)?.choose(record);
    return queue !== undefined && this.#accumulator.append(queue, record);
  }

  /** Returns the headers, including those that subscribers have added. */
  #announce(
    topic: string,
    key: Uint8Array | null,
    value: Uint8Array | null,
    ownHeaders: readonly HeaderEntry[],
  ): HeaderEntry[] {
    const headers = [...ownHeaders];
    channels.send.publish({ clientId: this.#config['client.id'], topic, key, value, headers });
    return headers;
  }

  #check(record: ProducerRecord<K, V>, recordBytes: number): void {
    const { topic, partition, timestamp } = record;
    if (this.#isClosing) throw new IllegalStateError('the producer is closed', { topic });
    if (this.#sender.fatalError !== undefined) throw this.#sender.fatalError;
    if (typeof topic !== 'string' || topic === '') throw new SerializationError('a record needs a topic');
    if (partition !== undefined && !(Number.isInteger(partition) && partition >= 0)) {
      throw new SerializationError(`${partition} is not a partition`, { topic });
    }
    if (timestamp !== undefined && !(Number.isSafeInteger(timestamp) && timestamp >= 0)) {
      throw new SerializationError(`${timestamp} is not a timestamp in milliseconds`, { topic });
    }
    if (recordBytes > this.#recordBytesLimit) {
      const limit = `max.request.size ${this.#config['max.request.size']} and buffer.memory ${this.#config['buffer.memory']} allow`;
      throw new RecordTooLargeError(`a record of up to ${recordBytes} bytes is larger than ${limit}`, { topic });
    }
  }

  /** Only the first record is logged: an application that does this usually does it often. */
  #onNoValue(topic: string): void {
    if (this.#hasWarnedOfMissingValue) return;
    this.#hasWarnedOfMissingValue = true;
    const message =
      "a record without a value was written as null, which deletes its key in a compacted topic; set 'value: null' if this is intended";
    this.#cluster.logger.warn({ topic }, message);
  }

  /** The sends to this partition that wait for metadata; a later one must wait behind them. */
  #earlierSends(topic: string, partition: number): WaitingSends | undefined {
    const waiting = this.#waitingForMetadata;
    return waiting.size === 0 ? undefined : (waiting.get(topic) ?? waiting.get(partitionKey(topic, partition)));
  }

  #wait(send: WaitingSend): void {
    const earlier = this.#earlierSends(send.topic, send.partition);
    if (this.#waiting.size >= waitingSendsMax || (earlier?.size ?? 0) >= waitingSendsMax) {
      throw new BufferExhaustedError(`${waitingSendsMax} sends are waiting already`, { topic: send.topic });
    }
    if (earlier !== undefined) earlier.push(send);
    else if (this.#router.find(send.topic, send.partition) === undefined) this.#waitForMetadata(send);
    else this.#waitForMemory(send);
  }

  #waitForMemory(send: WaitingSend): void {
    this.#accumulator.isStarved = true;
    this.#waiting.push(send);
    this.#sender.wake();
  }

  #waitForMetadata(first: WaitingSend): void {
    const { topic, partition } = first;
    const key = this.#isTopicKnown(topic) ? partitionKey(topic, partition) : topic;
    const partitionsMin = key === topic ? 1 : partition + 1;
    const timeoutError = (): KafkaError => this.#cluster.topicError(topic, partitionsMin);
    const sends = new WaitingSends(this.#cluster.runtime, timeoutError, () => this.#onProgress());
    sends.push(first);
    this.#waitingForMetadata.set(key, sends);
    void this.#resolve(key, sends);
  }

  #isTopicKnown(topic: string): boolean {
    return this.#router.find(topic, -1) !== undefined;
  }

  /** Processes the sends of one queue in order, each when the metadata that it needs is available. */
  async #resolve(key: string, sends: WaitingSends): Promise<void> {
    for (let head = sends.peek(); head !== undefined; head = sends.peek()) {
      const { topic, partition, deadlineMs } = head;
      const isForTopic = key === topic;
      if (this.#router.find(topic, partition) !== undefined) {
        sends.take();
        if (head.callback !== undefined && (this.#waiting.size > 0 || !this.#endWait(head))) {
          head.isWaiting = true;
          this.#waitForMemory(head);
        }
      } else if (isForTopic && this.#isTopicKnown(topic)) {
        sends.take();
        head.isWaiting = true;
        const earlier = this.#waitingForMetadata.get(partitionKey(topic, partition));
        if (earlier === undefined) this.#waitForMetadata(head);
        else earlier.push(head);
      } else {
        try {
          await this.#cluster.topic(topic, deadlineMs, { partitionsMin: isForTopic ? 1 : partition + 1 });
        } catch (error) {
          // The first send has timed out, or its topic will never be available. Later sends may have time left.
          if (sends.peek() === head) sends.take()?.callback?.(asSendError(error, topic), undefined);
        }
      }
    }
    // In the same turn in which the queue was found empty: otherwise a later send could be added to a queue that is no
    // longer processed.
    this.#waitingForMetadata.delete(key);
    this.#onProgress();
  }

  /** Returns false when the send must continue to wait for buffer memory. */
  #endWait(send: WaitingSend): boolean {
    const { topic, partition } = send;
    if (this.#router.find(topic, partition) !== undefined) return this.#append(send);
    send.callback?.(new UnknownTopicOrPartitionError('the topic was deleted', { topic, partition }), undefined);
    return true;
  }

  /** Memory was released. The sends that wait for it are first, in their order. */
  #admitWaiting(): void {
    if (this.#waiting.size === 0) return;
    for (let head = this.#waiting.peek(); head !== undefined; head = this.#waiting.peek()) {
      if (head.callback !== undefined && !this.#endWait(head)) return;
      this.#waiting.take();
    }
    this.#onProgress();
  }

  #onProgress(): void {
    const { fatalError } = this.#sender;
    if (fatalError !== undefined) this.#failWaiting(() => fatalError);
    this.#accumulator.isStarved = this.#waiting.size > 0;
    const progress = this.#progress;
    if (progress.length === 0) return;
    this.#progress = [];
    for (const resolve of progress) resolve();
  }

  #nextProgress(): Promise<void> {
    return new Promise((resolve) => this.#progress.push(resolve));
  }

  /**
   * Aborting does not affect a record that is in a batch already: it will be sent, and its promise reports the result.
   */
  #cancelOnAbort(send: WaitingSend, signal: AbortSignal, reject: (reason: unknown) => void): void {
    const { callback } = send;
    const onAbort = (): void => {
      if (!send.isWaiting) return;
      send.callback = undefined;
      for (const sends of [this.#waiting, ...this.#waitingForMetadata.values()]) sends.dropCancelled();
      this.#onProgress();
      reject(signal.reason);
    };
    send.callback = (error, metadata) => {
      signal.removeEventListener('abort', onAbort);
      callback?.(error, metadata);
    };
    signal.addEventListener('abort', onAbort, { once: true });
  }
}

function asSendError(error: unknown, topic: string): KafkaError {
  if (error instanceof KafkaError) return error;
  if (error instanceof TypeError) return new SerializationError(error.message, { topic, cause: error });
  return errorFromRpc(error, { topic });
}
