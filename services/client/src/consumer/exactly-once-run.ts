import { errorCodes } from '@naru/kafka-protocol';
import { sleep } from '@naru/runtime';
import type { ConsumerConfig } from '../config.ts';
import {
  CommitFailedError,
  ConfigError,
  IllegalStateError,
  KafkaError,
  TransactionAbortableError,
  UnknownTopicOrPartitionError,
  UnknownTransactionEndError,
} from '../errors.ts';
import type { Transaction } from '../producer/transactions/transaction.ts';
import { partitionKey } from '../topic-partition.ts';
import type { ConsumerRecord } from './consumer-record.ts';
import type { OffsetToCommit } from './groups/committed-offset.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import type { HandlerRunsParts } from './handler-runs-parts.ts';
import { iterationPollMs } from './poll-loop.ts';
import { type ExactlyOnceOptions, RecordRunner, type TransactionalHandler } from './record-runner.ts';

/** Keeps the consumer informed about the records that are being processed. */
export interface RunnerHost<K, V> {
  readonly begin: (runner: RecordRunner<K, V>) => void;
  /** Rewinds the consumer, so that unprocessed records are read again. */
  readonly end: () => void;
}

/** The target time for handling the records of one transaction, unless the commit takes longer. */
const targetMs = 100;
/** No handler starts after this fraction of `transaction.timeout.ms` has elapsed. */
const timeoutShare = 0.5;

/** Errors that are not retriable themselves, but that may not recur when the whole transaction is repeated. */
const transientCodes: ReadonlySet<number> = new Set([
  errorCodes.ILLEGAL_GENERATION,
  errorCodes.UNKNOWN_MEMBER_ID,
  errorCodes.REBALANCE_IN_PROGRESS,
  errorCodes.FENCED_MEMBER_EPOCH,
  errorCodes.STALE_MEMBER_EPOCH,
  errorCodes.TRANSACTION_ABORTABLE,
  errorCodes.INVALID_TXN_STATE,
  errorCodes.INVALID_PRODUCER_EPOCH,
  errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
  errorCodes.UNKNOWN_PRODUCER_ID,
]);

/**
 * Reads, processes and writes in transactions. The output for a set of records is committed together with the offsets
 * after those records. After an abort, the consumer resumes at the committed offsets. The run polls only between
 * transactions, so partitions never move while their records are being processed.
 */
export class ExactlyOnceRun<K, V> {
  readonly #parts: HandlerRunsParts<K, V>;
  readonly #options: ExactlyOnceOptions<unknown, unknown>;
  readonly #handler: TransactionalHandler<K, V>;
  readonly #host: RunnerHost<K, V>;
  readonly #group: ConsumerGroup;
  /** Adapts to the load, so that results become visible quickly and commits take only a small share of the time. */
  #recordsMax = 1;
  #attempt = 1;

  constructor(
    parts: HandlerRunsParts<K, V>,
    options: ExactlyOnceOptions<unknown, unknown>,
    handler: TransactionalHandler<K, V>,
    host: RunnerHost<K, V>,
  ) {
    const { config } = parts;
    const group = parts.group();
    if (group === undefined) throw new IllegalStateError("run with exactlyOnce needs a 'group.id'");
    const wrong = problemOf(config, options);
    if (wrong !== undefined) throw new ConfigError(`run with exactlyOnce ${wrong}`);
    this.#parts = parts;
    this.#options = options;
    this.#handler = handler;
    this.#host = host;
    this.#group = group;
  }

  async run(): Promise<void> {
    const { signal, exactlyOnce } = this.#options;
    while (!signal?.aborted && !this.#parts.isClosed()) {
      // At the start and after an unknown outcome, a transaction may be open. The committed offsets are known only once
      // it ends.
      if (!(await this.#tryAgain(() => exactlyOnce.initTransactions()))) continue;
      const records = await this.#poll();
      if (records === undefined) return;
      if (records.length > 0 && (await this.#tryAgain(() => this.#process(records)))) this.#attempt = 1;
    }
  }

  /** Returns undefined when the run has ended. */
  async #poll(): Promise<ConsumerRecord<K, V>[] | undefined> {
    const { signal } = this.#options;
    const max = Math.min(this.#recordsMax, this.#parts.config['max.poll.records']);
    try {
      return await this.#parts.polling.poll({ timeoutMs: iterationPollMs, max, signal });
    } catch (error) {
      if (signal?.aborted || this.#parts.isClosed()) return undefined;
      throw error;
    }
  }

  /** Returns false after a transient error. */
  async #tryAgain(work: () => Promise<void>): Promise<boolean> {
    const { cluster, isClosed } = this.#parts;
    const { retry, signal } = this.#options;
    try {
      await work();
      return true;
    } catch (error) {
      // Closing the client closes the producer as well.
      if (isClosed() && error instanceof KafkaError) return false;
      const attempt = this.#attempt++;
      if (!isTransient(error) && attempt >= (retry?.attempts ?? 1)) throw error;
      cluster.logger.warn({ err: error, attempt }, 'the transaction was not committed; its records will be read again');
      const { backoffMs } = retry ?? {};
      const pauseMs = backoffMs === undefined ? cluster.retryPauseMs(attempt) : backoffMs * 2 ** (attempt - 1);
      await sleep(cluster.runtime.timers, pauseMs, signal).catch(() => undefined);
      return false;
    }
  }

  async #process(records: readonly ConsumerRecord<K, V>[]): Promise<void> {
    const { cluster, partitions, progress } = this.#parts;
    const { memberId, life } = this.#group.identity;
    const beganMs = cluster.nowMs();
    let handledMs = beganMs;
    progress.isWorking = true;
    try {
      await this.#options.exactlyOnce.transaction(async (transaction) => {
        await this.#handle(records, transaction);
        handledMs = cluster.nowMs();
        const { identity } = this.#group;
        const isSameMember = identity.memberId === memberId && identity.life === life;
        if (!isSameMember) throw new CommitFailedError('the group has removed this member in the meantime');
        // The commit waits for the offsets together with the records.
        const group = { groupId: this.#parts.config['group.id'], ...identity };
        void transaction.sendOffsets(this.#offsetsAfter(records), group);
      });
      partitions.onCommitted(this.#offsetsAfter(records));
      this.#host.end();
    } catch (error) {
      this.#host.end();
      partitions.restart(firstOffsets(records));
      throw error;
    } finally {
      progress.finish();
    }
    this.#adapt(records.length, handledMs - beganMs, cluster.nowMs() - handledMs);
  }

  /** The longer a commit takes, the more records a transaction contains. */
  #adapt(count: number, handlingMs: number, commitMs: number): void {
    const fitting = Math.ceil((count * Math.max(targetMs, commitMs)) / Math.max(1, handlingMs));
    this.#recordsMax = Math.min(2 * this.#recordsMax, fitting, this.#parts.config['max.poll.records']);
  }

  /** Resolves when the handlers have finished. If time runs out, the remaining records move to the next transaction. */
  async #handle(records: readonly ConsumerRecord<K, V>[], transaction: Transaction<unknown, unknown>): Promise<void> {
    const { cluster, isClosed } = this.#parts;
    const { concurrency, orderBy, signal: ownSignal } = this.#options;
    const stop = new AbortController();
    const signal = ownSignal === undefined ? stop.signal : AbortSignal.any([stop.signal, ownSignal]);
    let batch: ConsumerRecord<K, V>[] = [...records];
    let wake = (): void => {};
    signal.addEventListener('abort', () => wake(), { once: true });
    const poll = async (_: number, isEnough: () => boolean, ended: AbortSignal): Promise<ConsumerRecord<K, V>[]> => {
      if (batch.length > 0) return batch.splice(0);
      if (!runner.isDone && !isEnough() && !ended.aborted) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      if (runner.isDone) stop.abort();
      return [];
    };
    const handler: TransactionalHandler<K, V> = this.#handler;
    const attempt = this.#attempt;
    const runner: RecordRunner<K, V> = new RecordRunner<K, V>(
      cluster,
      { concurrency, orderBy, signal },
      (record, context) => handler(record, { ...context, attempt, transaction }),
      { poll, wakePoll: () => wake(), isClosed, deadLetter: undefined },
    );
    this.#host.begin(runner);
    const timer = cluster.runtime.timers.after(transaction.timeoutMs * timeoutShare, () => stop.abort());
    try {
      await runner.run();
    } finally {
      timer.cancel();
      batch = [];
    }
  }

  /** The next offsets of the partitions in which records were processed. */
  #offsetsAfter(records: readonly ConsumerRecord<K, V>[]): OffsetToCommit[] {
    const touched = firstOffsets(records);
    return this.#parts.partitions
      .positions()
      .filter(({ topic, partition }) => touched.has(partitionKey(topic, partition)));
  }
}

function firstOffsets(records: readonly ConsumerRecord<unknown, unknown>[]): ReadonlyMap<string, number> {
  const first = new Map<string, number>();
  for (const { topic, partition, offset } of records) {
    const key = partitionKey(topic, partition);
    if (!first.has(key)) first.set(key, Number(offset));
  }
  return first;
}

function problemOf(config: ConsumerConfig, options: object): string | undefined {
  if (config['enable.auto.commit']) {
    return 'commits offsets in its transactions: create the consumer with enableAutoCommit: false';
  }
  if (config['isolation.level'] !== 'read_committed') return 'needs isolation.level=read_committed';
  if (!('deadLetter' in options) || options.deadLetter === undefined) return undefined;
  return "has no deadLetter: catch the handler's error, and send the record to a topic with its transaction";
}

function isTransient(error: unknown): boolean {
  if (error instanceof UnknownTransactionEndError) return true;
  const cause = error instanceof TransactionAbortableError && error.cause instanceof KafkaError ? error.cause : error;
  if (!(cause instanceof KafkaError)) return false;
  if (transientCodes.has(cause.code)) return true;
  return cause.retriable && !(cause instanceof UnknownTopicOrPartitionError);
}
