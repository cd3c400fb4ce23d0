import type { Compression } from '@naru/record';
import { abortable } from '../abortable.ts';
import { captureContext } from '../async-context.ts';
import { notifier } from '../callbacks.ts';
import type { ClientSends } from '../client-sends.ts';
import type { CloseOptions } from '../closing.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { PartitionInfo } from '../cluster/metadata.ts';
import type { OffsetToCommit } from '../committed-offset.ts';
import { compressionLevel, type ProducerConfig } from '../config.ts';
import { IllegalStateError, type KafkaError } from '../errors.ts';
import type { ProducerRecord, RecordMetadata } from '../producer-record.ts';
import type { ScheduleCallOptions, ScheduleOptions, ScheduleResult } from '../schedules/schedule-options.ts';
import type { Serializer } from '../serialization/serde.ts';
import { checkOptions, checkPartitions, checkTopic, mustBe } from '../usage.ts';
import { Accumulator } from './accumulator.ts';
import type { PartitionFunction } from './partitioner.ts';
import type { ProducerHealth, SendOptions } from './producer-options.ts';
import { RecordAdmission } from './record-admission.ts';
import { RecordScheduler } from './record-scheduler.ts';
import { recordStream } from './record-stream.ts';
import type { SenderCounters } from './response-handler.ts';
import type { Notify, SendCallback } from './send-callback.ts';
import { type ListSender, sendMany } from './send-many.ts';
import { SendQueues } from './send-queues.ts';
import { Sender } from './sender.ts';
import { TopicRouter } from './topic-router.ts';
import { checkGroup, type GroupOfOffsets } from './transactions/group-of-offsets.ts';
import { runTransaction } from './transactions/run-transaction.ts';
import { Transaction } from './transactions/transaction.ts';
import { type OpenTransaction, Transactions } from './transactions/transactions.ts';

export interface ProducerParts<K, V> {
  readonly keySerializer: Serializer<K> | undefined;
  readonly valueSerializer: Serializer<V> | undefined;
  readonly partitioner: PartitionFunction | undefined;
  readonly sends?: ClientSends | undefined;
  /** `batch.size` is set, so batches do not grow beyond it. */
  readonly hasBatchSize?: boolean;
  /** `linger.ms` is set, so batches wait even if no further record is expected. */
  readonly hasLingerMs?: boolean;
}

/** Larger batches gain little, and compressing one would block the event loop for long. */
const grownBatchBytesMax = 256 * 1024;

/**
 * Sends records to topics. The producer connects on the first send. Records of one partition are written in the order
 * of the calls, even if some of them are retried.
 *
 * `send` serializes a record, chooses its partition and copies the record into the open batch of that partition
 * (`Accumulator`). When the batch is full or has finished waiting for more records, the `Sender` adds the batch to a
 * request to the leader. The response settles all records of the batch.
 */
export class Producer<K = Uint8Array | string, V = Uint8Array | string> {
  readonly #cluster: Cluster;
  readonly #config: ProducerConfig;
  readonly #admission: RecordAdmission<K, V>;
  readonly #queues: SendQueues;
  readonly #router: TopicRouter;
  readonly #accumulator: Accumulator;
  readonly #sender: Sender;
  readonly #scheduler: RecordScheduler<K, V>;
  /** Undefined without a `transactional.id`. */
  readonly #transactions: Transactions | undefined;
  /** Aborts when the time limit of a `close` has passed. */
  readonly #closeLimit = new AbortController();
  /** See `StreamSender.unreported`. */
  readonly #unreported = new Set<KafkaError>();
  #closed: Promise<void> | undefined;
  /** Whether the application has sent records whose results it cannot await. */
  #hasCallbacks = false;

  /** @internal Created by `Client.producer`. */
  constructor(cluster: Cluster, config: ProducerConfig, parts: ProducerParts<K, V>) {
    this.#cluster = cluster;
    this.#config = config;
    const nowMs = (): number => cluster.nowMs();
    const message = 'the callback of a send failed, which does not affect its record';
    const callBack = notifier<KafkaError | null, RecordMetadata | undefined>(cluster.logger, nowMs, message);
    const notify: Notify = (callback, error, metadata) => {
      if (error !== null) parts.sends?.onFailure(this.#hasCallbacks);
      callBack(callback, error, metadata);
    };
    // With acks=0, no response would report that a batch is too large for its topic.
    const mayGrow = !parts.hasBatchSize && config.acks !== '0';
    const grownBytesMax = mayGrow ? Math.min(grownBatchBytesMax, config['max.request.size']) : 0;
    this.#accumulator = new Accumulator(
      {
        batchBytes: Math.min(config['batch.size'], config['max.request.size'], config['buffer.memory']),
        // A gRPC request contains all ready batches of a partition, so it grows without larger batches.
        grownBytesMax: () => (cluster.connections.protocol === 'kafka' ? grownBytesMax : 0),
        lingerMs: config['linger.ms'],
        isLingerAdaptive: !parts.hasLingerMs && config['linger.ms'] > 0,
        bufferBytes: config['buffer.memory'],
        deliveryTimeoutMs: config['delivery.timeout.ms'],
        compression: config['compression.type'],
        compressionLevel: compressionLevel(config),
        isIdempotent: config['enable.idempotence'],
        isTransactional: config['transactional.id'] !== '',
        clientId: config['client.id'],
        inContext: captureContext(),
        notify,
      },
      {
        onReady: () => this.#sender.wake(),
        onReadyAt: (atMs) => this.#sender.wakeAt(atMs),
        onReleased: () => this.#queues.admitWaiting(),
      },
      cluster.runtime,
    );
    if (config['transactional.id'] !== '') {
      this.#transactions = new Transactions(cluster, config, {
        flush: () => this.flush(),
        abandon: (error) => {
          this.#queues.failWaiting(error);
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
      () => this.#queues.onProgress(),
    );
    this.#router = new TopicRouter(cluster, this.#accumulator, config, parts.partitioner);
    const shared = { cluster, config, notify, sender: this.#sender, transactions: this.#transactions };
    this.#queues = new SendQueues({ ...shared, accumulator: this.#accumulator, router: this.#router });
    this.#admission = new RecordAdmission({ ...parts, ...shared, queues: this.#queues });
    this.#scheduler = new RecordScheduler(cluster, config, this.#admission, this.#router);
  }

  /**
   * Sends a record without creating a promise, and passes the result to the callback. Returns false if the record is
   * waiting for buffer memory or metadata, or if a transaction needs the event loop in order to send. In that case,
   * await `ready(record.topic)` before sending more records.
   *
   * The send fails with `BufferExhaustedError` after `max.block.ms`, `RecordTooLargeError`, `SerializationError`,
   * `TimeoutError` after `delivery.timeout.ms`, or the broker's error. `error.outcome` indicates whether the record may
   * have been written.
   */
  send(record: ProducerRecord<K, V>, callback: SendCallback): boolean;
  /** Sends a record and resolves when it is acknowledged as `acks` requires. `timeoutMs` limits the wait. */
  send(record: ProducerRecord<K, V>, options?: SendOptions): Promise<RecordMetadata>;
  send(record: ProducerRecord<K, V>, how?: SendCallback | SendOptions): boolean | Promise<RecordMetadata> {
    if (typeof how !== 'function') return this.#admission.send(record, how);
    this.#hasCallbacks = true;
    return this.#admission.offer(record, how);
  }

  /**
   * Sends all records and resolves with their metadata in the same order. An array or a `Set` is taken during the call,
   * like a series of `send` calls. Any other iterable is read only as fast as buffer memory becomes available. If any
   * record fails, the call waits for all other records and then throws a `SendManyError` that lists both successes and
   * failures.
   */
  sendMany(records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>): Promise<RecordMetadata[]>;
  sendMany(
    records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>,
    surplus?: unknown,
  ): Promise<RecordMetadata[]> {
    return sendMany(this.#listSender(), records, surplus);
  }

  #listSender(transaction?: OpenTransaction): ListSender<K, V> {
    return {
      runtime: this.#cluster.runtime,
      send: (record, callback, list) => this.#admission.offer(record, callback, transaction, list),
      extendDeadlines: (blockedMs) => this.#accumulator.extendDeadlines(blockedMs),
      ready: (topic) => this.ready(topic),
      isTopicKnown: (topic) => this.#queues.isTopicKnown(topic),
    };
  }

  /**
   * Lets the cluster append the record to its topic when it is due, once or repeatedly. Resolves when the record is as
   * durable as one with `acks=all`. Concurrent calls share requests, and take effect in their order.
   */
  schedule(record: ProducerRecord<K, V>, options: ScheduleOptions): Promise<ScheduleResult> {
    return this.#scheduler.schedule(record, options);
  }

  /** Cancels a scheduled record. Resolves with false if the id is unknown, or if the delivery had already begun. */
  cancelScheduled(topic: string, id: string, options: ScheduleCallOptions = {}): Promise<boolean> {
    return this.#scheduler.cancel(topic, id, options);
  }

  /**
   * Returns a writable stream of records, with back-pressure based on `buffer.memory`. The first failed record puts the
   * stream into the errored state. Closing the stream flushes the producer. A write that rejects, as those in the queue
   * of an aborted stream do, is not sent.
   */
  stream(): WritableStream<ProducerRecord<K, V>> {
    this.#hasCallbacks = true;
    return recordStream({
      ...this.#listSender(),
      held: this.#queues.held,
      unreported: this.#unreported,
      hold: (record, callback, signal) => this.#admission.hold(record, callback, signal),
      isBlocked: (topic) => this.#queues.isBlocked(topic) || this.#transactions?.pauses.current !== undefined,
      flush: () => this.flush(),
    });
  }

  /** @internal Sets the codec of a partition's new batches. The producer must have no `compression.type`. */
  compress(topic: string, partition: number, compression: Compression): void {
    this.#accumulator.queue(topic, partition).compression = compression;
  }

  /** Resolves when no send is waiting for buffer memory, or for metadata of `topic` (default: of any topic). */
  async ready(topic?: string): Promise<void> {
    const pause = this.#transactions?.pauses.current;
    if (pause !== undefined) await pause;
    while (this.#queues.isBlocked(topic)) await this.#queues.nextProgress();
  }

  /**
   * Sends all buffered records without lingering. Resolves when every record that was sent or scheduled before this
   * call has succeeded or failed.
   */
  flush(options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    const sent = this.#queues.flush();
    return abortable(this.#scheduler.changes.flush()?.then(() => sent) ?? sent, options.signal);
  }

  /**
   * Runs the function in a new transaction, which is committed if the function returns and aborted if it throws. The
   * function sends records through the `Transaction` that it receives. The transactions of a producer run sequentially,
   * so the function must not wait for another transaction. After an abort, throws the error of the function or of
   * `commitTransaction`.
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
      offer: (record, callback) => this.#admission.offer(record, callback, open),
      send: (record, options) => this.#admission.send(record, options, open),
      sendMany: (records, surplus) => open.include(sendMany(this.#listSender(open), records, surplus)),
      sendOffsets: (offsets, group) => this.#sendOffsets('sendOffsets', offsets, group, open),
      commit: () => transactions.commit(open),
      abort: () => transactions.abort(open),
      isActive: () => transactions.isActive(open),
    });
    if (work === undefined) return transaction;
    return runTransaction(transaction, () => open.runWork(() => work(transaction)), this.#cluster.logger);
  }

  /**
   * Obtains the producer's epoch. Other producers with this `transactional.id` are fenced, and their open transaction
   * is aborted. The call is optional, because the first transaction performs it automatically.
   */
  async initTransactions(): Promise<void> {
    await this.#needTransactions('initTransactions').init();
  }

  /** Begins a transaction, to which `send` adds records until it is committed or aborted. */
  async beginTransaction(): Promise<void> {
    await this.#needTransactions('beginTransaction').begin(false);
  }

  /**
   * Adds offsets of a consumer group to the transaction. Each offset is that of the next record to read. Pass
   * `consumer.groupMetadata()` as `group`.
   */
  async sendOffsetsToTransaction(offsets: readonly OffsetToCommit[], group: GroupOfOffsets): Promise<void> {
    await this.#sendOffsets('sendOffsetsToTransaction', offsets, group);
  }

  /**
   * Sends the buffered records, and then commits all records and offsets of the transaction atomically. Throws:
   * - `TransactionAbortableError` if a record or an offset has failed. Abort the transaction and begin a new one.
   * - `UnknownTransactionEndError` if no coordinator has responded for `max.block.ms`. Call again to learn the outcome.
   * - A fatal error, such as `ProducerFencedError`.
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
    return (await this.#cluster.metadata.topic(topic, deadlineMs)).partitions;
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
    if (this.#admission.isClosing) return { status: 'closed', reason: undefined, error };
    return { status: error !== undefined ? 'failed' : reason === undefined ? 'ready' : 'waiting', reason, error };
  }

  /**
   * Sends all buffered records, then closes the producer. Waits for a running `transaction` function, and aborts a
   * transaction that was begun in any other way. Records that are still pending after `timeoutMs` fail, and
   * `error.outcome` indicates whether they may have been written. A later call can shorten that time. Throws the
   * failure of a record of a stream that was left open.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions('close', options);
    const { timeoutMs } = options;
    const { timers } = this.#cluster.runtime;
    const timer = timeoutMs === undefined ? undefined : timers.after(timeoutMs, () => this.#closeLimit.abort());
    this.#closed ??= this.#close(timeoutMs);
    await this.#closed.finally(() => timer?.cancel());
    const [failure] = this.#unreported;
    this.#unreported.clear();
    if (failure !== undefined) throw failure;
  }

  /** Same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(timeoutMs: number | undefined): Promise<void> {
    const { signal } = this.#closeLimit;
    // The brokers abort a transaction that lasts longer.
    await this.#transactions?.close(timeoutMs ?? this.#config['transaction.timeout.ms'], signal);
    this.#admission.isClosing = true;
    const flushed = this.flush().then(() => this.#sender.finish());
    await abortable(flushed, signal).catch(() => {});
    this.#queues.failWaiting(new IllegalStateError('the producer was closed before the record was sent'));
    this.#sender.close(
      (outcome) => new IllegalStateError('the producer was closed before the record was acknowledged', { outcome }),
    );
    this.#scheduler.changes.close();
    this.#router.close();
    // A connection to a silent broker takes a second to end.
    await abortable(this.#cluster.close(), signal).catch(() => {});
  }
}
