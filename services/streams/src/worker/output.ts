import {
  type Client,
  type Consumer,
  type KafkaError,
  type OffsetToCommit,
  type Producer,
  RecordTooLargeError,
  TransactionAbortableError,
  UnknownTopicOrPartitionError,
} from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { explainedStartError } from '../application/transaction-errors.ts';
import { ProcessingError } from '../errors.ts';
import type { TaskRecord } from '../tasks/task-host.ts';
import type { ActiveTask } from './active-task.ts';
import { isRecoverable } from './recoverable-errors.ts';
import type { ThreadContext } from './thread-context.ts';

/** The transaction of a killed instance is aborted after this time. Until then, it blocks reads of later records. */
const transactionTimeoutMs = 10_000;
/** How fast and how far the timeout grows when transactions outlast it. The brokers' default limit is 15 minutes. */
const timeoutGrowth = { factor: 8, maxMs: 900_000 };
/** An upper bound on the overhead of a single-record batch, excluding key, value and headers. */
const overheadBytes = 128;
const abortMs = 1_000;

interface Rejection {
  readonly task: ActiveTask;
  readonly record: TaskRecord;
  readonly error: KafkaError;
}

/**
 * Writes the records of all tasks of a thread and commits their offsets. With exactly-once, offsets are committed in
 * the same transaction; otherwise they are committed after the records. The object is replaced after an error.
 */
export class Output {
  /** While this is set, an error says nothing about its record, which is processed again. */
  isAbandoned = false;
  /** The transaction timeout for the object that replaces this one. */
  nextTimeoutMs: number;
  readonly #producer: Producer;
  readonly #isExactlyOnce: boolean;
  readonly #now: () => number;
  readonly #recordBytesMax: number;
  /** The partition count of each topic. Cleared at each commit, because partitions can be added. */
  readonly #partitions = new Map<string, number>();
  readonly #rejections: Rejection[] = [];
  readonly #explain: (error: unknown) => Promise<unknown>;
  readonly #monotonicMs: () => number;
  readonly #leastTimeoutMs: number;
  readonly #mayGrow: boolean;
  /** Undefined outside of a transaction. */
  #begunAtMs: number | undefined;

  constructor(context: ThreadContext, client: Client, timeoutMs = 0) {
    const { settings, directory, thread, runtime } = context;
    const { applicationId, instanceId = directory.processId, isExactlyOnce, commitInterval, producer } = settings;
    this.#leastTimeoutMs = Number(producer.transactionTimeoutMs ?? Math.max(transactionTimeoutMs, 2 * commitInterval));
    this.#mayGrow = producer.transactionTimeoutMs === undefined;
    this.nextTimeoutMs = Math.max(timeoutMs, this.#leastTimeoutMs);
    const transactional = {
      transactionalId: `${applicationId}-${instanceId}-${thread}`,
      transactionTimeoutMs: this.nextTimeoutMs,
    };
    this.#explain = (error) => explainedStartError(error, client, settings);
    this.#monotonicMs = () => runtime.clock.monotonicMs();
    // With explicit idempotence, the SDK rejects weaker acks, with which a changelog could lose records.
    const defaults = { lingerMs: 10, batchSize: 131_072, enableIdempotence: true };
    this.#producer = client.producer({ ...defaults, ...(isExactlyOnce ? transactional : {}), ...producer });
    this.#isExactlyOnce = isExactlyOnce;
    this.#now = () => Math.floor(runtime.clock.wallMs());
    this.#recordBytesMax = Number(producer.maxRequestSize ?? 1_048_576) - overheadBytes;
  }

  /** Whether the open transaction has outlasted its timeout. */
  get hasExpired(): boolean {
    return this.#openMs >= this.nextTimeoutMs;
  }

  get #openMs(): number {
    return this.#begunAtMs === undefined ? 0 : this.#monotonicMs() - this.#begunAtMs;
  }

  /** Ends any transaction that this thread left open, including one from before a kill -9. */
  async start(): Promise<void> {
    if (!this.#isExactlyOnce) return;
    await this.#producer.initTransactions().catch(async (error) => {
      if (error.code !== errorCodes.INVALID_TRANSACTION_TIMEOUT || this.nextTimeoutMs <= this.#leastTimeoutMs)
        throw await this.#explain(error);
      this.nextTimeoutMs = Math.floor(this.nextTimeoutMs * 0.75);
      throw new TransactionAbortableError('the brokers do not allow the longer transaction timeout');
    });
  }

  /** A transaction that slow code has kept open for too long would expire again, so the next one gets more time. */
  abandon(): void {
    const { factor, maxMs } = timeoutGrowth;
    if (!this.isAbandoned && this.#mayGrow && this.hasExpired)
      this.nextTimeoutMs = Math.floor(Math.min(2 * this.#openMs, factor * this.nextTimeoutMs, maxMs));
    this.isAbandoned = true;
  }

  /** Passes the outbox of a task to the producer. Waits while the producer's buffer is full. */
  async write(task: ActiveTask): Promise<void> {
    const records = task.outbox;
    if (records.length === 0) return;
    task.outbox = [];
    task.hasSent = true;
    await this.#begin();
    for (let index = this.#send(task, records, 0); index < records.length; index = this.#send(task, records, index)) {
      const record = records[index] as TaskRecord;
      try {
        this.#partitions.set(record.topic, (await this.#producer.partitionsFor(record.topic)).length);
      } catch (error) {
        if (isRecoverable(error) && !(error instanceof UnknownTopicOrPartitionError)) throw error;
        this.#handleRejection(task, record, error);
        index++;
      }
    }
    await this.#producer.ready();
    // Write the dead letters of the rejected records.
    await this.write(task);
  }

  /** Handles the records that the brokers have rejected. */
  async check(): Promise<void> {
    for (const { task, record, error } of this.#rejections.splice(0)) {
      if (isRecoverable(error)) throw error;
      // The record has failed the transaction, so it cannot be skipped.
      if (this.#isExactlyOnce) throw new ProcessingError(record.writer, error, record.origin);
      this.#handleRejection(task, record, error);
      await this.write(task);
    }
  }

  /** Outside of a transaction, waits until all records are written. A rejection may change the offsets to commit. */
  async settle(): Promise<void> {
    if (this.#isExactlyOnce) return;
    for (await this.#producer.flush(); this.#rejections.length > 0; await this.#producer.flush()) await this.check();
  }

  /** Call `settle` first. */
  async commit(offsets: readonly OffsetToCommit[], consumer: Consumer): Promise<void> {
    this.#partitions.clear();
    if (this.#isExactlyOnce) return this.#commitTransaction(offsets, consumer);
    if (offsets.length > 0) await consumer.commitSync(offsets);
  }

  /** Aborts the transaction. */
  close(): Promise<void> {
    return this.#producer.close({ timeoutMs: abortMs });
  }

  async #begin(): Promise<void> {
    if (!this.#isExactlyOnce || this.#begunAtMs !== undefined) return;
    await this.#producer.beginTransaction();
    this.#begunAtMs = this.#monotonicMs();
  }

  async #commitTransaction(offsets: readonly OffsetToCommit[], consumer: Consumer): Promise<void> {
    await this.#begin();
    try {
      // Send the last records concurrently with the offsets.
      void this.#producer.flush();
      await this.#producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
      await this.#producer.commitTransaction();
    } catch (error) {
      // Prefer the error of a rejected record, because it names the operator.
      await this.check();
      throw error;
    }
    this.#begunAtMs = undefined;
  }

  /** Sends records up to the first one whose topic is not known yet, and returns its index. */
  #send(task: ActiveTask, records: readonly TaskRecord[], from: number): number {
    for (let index = from; index < records.length; index++) {
      const record = records[index] as TaskRecord;
      const partitions = this.#partitions.get(record.topic);
      if (partitions === undefined) return index;
      try {
        this.#sendOne(task, record, partitions);
      } catch (error) {
        this.#handleRejection(task, record, error);
      }
    }
    return records.length;
  }

  #sendOne(task: ActiveTask, record: TaskRecord, partitions: number): void {
    const { topic, key, value, headers } = record;
    // A record may have failed because of its timestamp, which the dead letter topic would reject as well.
    const timestamp = record.kind === 'dead-letter' ? Math.min(record.timestamp, this.#now()) : record.timestamp;
    // The producer would also detect this, but only by failing the transaction.
    if (sizeOf(record) > this.#recordBytesMax) {
      const message = `a record of ${sizeOf(record)} bytes is too large for ${topic}: raise the producer's maxRequestSize`;
      throw new RecordTooLargeError(message, { topic });
    }
    const changelog = record.kind === 'change' ? task.changelogs.get(topic) : undefined;
    const expiring = changelog && task.expiringChangelogs.get(topic);
    if (expiring !== undefined) expiring.latestTimestamp = Math.max(expiring.latestTimestamp, timestamp);
    const partition = changelog === undefined ? record.partitionOf?.(partitions) : task.partition;
    const sent = { topic, partition, key, value, timestamp, headers: headers.length === 0 ? undefined : headers };
    this.#producer.send(sent, (error, metadata) => {
      if (error !== null) this.#rejections.push({ task, record, error });
      else if (changelog !== undefined) {
        changelog.position = Math.max(changelog.position, Number(metadata?.offset) + 1);
        changelog.isAtMarker = this.#isExactlyOnce;
      }
    });
  }

  /** Only a result can be skipped. Skipping a changelog record would make the store and its changelog diverge. */
  #handleRejection({ task }: ActiveTask, { kind, writer, origin }: TaskRecord, error: unknown): void {
    if (this.isAbandoned) throw error;
    if (kind !== 'result') throw new ProcessingError(writer, error, origin);
    task.running.failures.handle('onProductionError', error, { operator: writer, source: origin, record: undefined });
  }
}

function sizeOf({ key, value, headers }: TaskRecord): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  for (const [name, content] of headers) bytes += name.length + (content?.length ?? 0);
  return bytes;
}
