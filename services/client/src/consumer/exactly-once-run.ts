import { errorCodes } from '@naru/kafka-protocol';
import { backoffMs, sleep } from '@naru/runtime';
import type { OffsetToCommit } from '../committed-offset.ts';
import type { ConsumerConfig } from '../config.ts';
import {
  CommitFailedError,
  ConfigError,
  IllegalStateError,
  KafkaError,
  TransactionAbortableError,
  UnknownTopicOrPartitionError,
  UnknownTransactionEndError,
  UnrecoverableError,
} from '../errors.ts';
import { PostponeError } from '../postpone-error.ts';
import type { Transaction } from '../producer/transactions/transaction.ts';
import { ReturnedGeneratorError } from '../rules/returned-work.ts';
import { partitionKey, type TopicPartition } from '../topic-partition.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import type { HandlerRunsParts } from './handler-runs-parts.ts';
import type { OpenDelivery, PartitionState } from './partition-state.ts';
import { iterationPollMs } from './poll-loop.ts';
import { RecordRunner } from './record-runner.ts';
import type { ExactlyOnceOptions, TransactionalHandler } from './run-options.ts';

/** Keeps the consumer informed about the records that are being processed. */
export interface RunnerHost<K, V> {
  runner: RecordRunner<K, V> | undefined;
  /** Rewinds the consumer, so that unprocessed records are read again. */
  endRunner(): void;
}

/** The input of a transaction. It has no records if only transaction markers or aborted records have arrived. */
interface Input<K, V> {
  readonly records: readonly OpenDelivery<K, V>[];
  /** The offset at which the transaction begins in each of its partitions. */
  readonly starts: ReadonlyMap<PartitionState<K, V>, number>;
}

/** No offsets describe exactly the records that were handled, so the transaction must be aborted. */
class InterruptedError extends Error {}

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
  #hasPolled = false;

  constructor(
    parts: HandlerRunsParts<K, V>,
    options: ExactlyOnceOptions<unknown, unknown>,
    handler: TransactionalHandler<K, V>,
    host: RunnerHost<K, V>,
  ) {
    const { config } = parts;
    const group = parts.group();
    if (group === undefined) throw new IllegalStateError("run with exactlyOnce needs a 'group.id'");
    const wrong = parts.acknowledgements.isExplicit
      ? "commits the records of each transaction together: remove acknowledgementMode: 'explicit'"
      : problemOf(config, options);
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
      const input = await this.#poll();
      if (input === undefined) return;
      if (input.starts.size > 0 && (await this.#tryAgain(() => this.#process(input)))) this.#attempt = 1;
    }
  }

  /** Returns undefined when the run has ended. */
  async #poll(): Promise<Input<K, V> | undefined> {
    const { config, polling, partitions, gate, isClosed } = this.#parts;
    const { signal } = this.#options;
    const max = Math.min(this.#recordsMax, config['max.poll.records']);
    const skipping = (): PartitionState<K, V>[] => gate.skipping(partitions.values());
    const starts = new Map<PartitionState<K, V>, number>();
    try {
      const records = await polling.poll({
        ...{ timeoutMs: iterationPollMs, max, signal, isContinued: this.#hasPolled },
        isEnough: () => skipping().length > 0,
      });
      for (const state of skipping()) starts.set(state, state.skippedFrom);
      for (const { progress, offset, stage } of records)
        if (stage !== 'closed') starts.set(progress.state, Number(offset));
      this.#hasPolled = true;
      return { records, starts };
    } catch (error) {
      if (signal?.aborted || isClosed()) return undefined;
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
      if (error instanceof InterruptedError) {
        this.#recordsMax = 1;
        return false;
      }
      if (error instanceof PostponeError) {
        await this.#postpone(error.delayMs);
        return false;
      }
      // Closing the client closes the producer as well.
      if (isClosed() && error instanceof KafkaError) return false;
      const attempt = this.#attempt++;
      const isFinal = error instanceof UnrecoverableError || error instanceof ReturnedGeneratorError;
      if (isFinal || (!isTransient(error) && attempt >= (retry?.attempts ?? 1))) throw error;
      cluster.logger.warn({ err: error, attempt }, 'the transaction was not committed; its records will be read again');
      const firstMs = retry?.backoffMs;
      const pauseMs = firstMs === undefined ? cluster.retryPauseMs(attempt) : backoffMs(attempt - 1, firstMs);
      await sleep(cluster.runtime.timers, pauseMs, signal).catch(() => undefined);
      return false;
    }
  }

  /** Waits in a poll without records, so that the consumer stays in its group. */
  async #postpone(timeoutMs: number): Promise<void> {
    const { polling, isClosed } = this.#parts;
    const { signal } = this.#options;
    this.#recordsMax = 1;
    await polling.poll({ timeoutMs, max: 0, signal, isContinued: true }).catch((error: unknown) => {
      if (!signal?.aborted && !isClosed()) throw error;
    });
  }

  async #process(input: Input<K, V>): Promise<void> {
    const { cluster, partitions, reader } = this.#parts;
    const { memberId, life } = this.#group.identity;
    const beganMs = cluster.nowMs();
    const count = input.records.reduce((sum, open) => sum + open.allWaiting.length, 0);
    let handledMs = beganMs;
    let offsets: OffsetToCommit[] = [];
    reader.isWorking = true;
    try {
      const handle = this.#prepare(input);
      await this.#options.exactlyOnce.transaction(async (transaction) => {
        await handle(transaction);
        handledMs = cluster.nowMs();
        offsets = await this.#offsetsAfter(input);
        const { identity } = this.#group;
        const isSameMember = identity.memberId === memberId && identity.life === life;
        if (!isSameMember) throw new CommitFailedError('the group has removed this member in the meantime');
        // The commit waits for the offsets together with the records.
        void transaction.sendOffsets(offsets, { groupId: this.#parts.config['group.id'], ...identity });
      });
      for (const next of offsets) this.#reassigned(input, next)?.seek(Number(next.offset), next.leaderEpoch);
      partitions.onCommitted(offsets);
      for (const { topic, partition, offset } of offsets) partitions.find(topic, partition)?.onTaken(Number(offset));
      this.#host.endRunner();
    } catch (error) {
      this.#host.endRunner();
      const retained = [...input.starts].filter(([state]) => state.isAssigned || this.#reassigned(input, state));
      partitions.restart(
        new Map(retained.map(([{ topic, partition }, start]) => [partitionKey(topic, partition), start])),
      );
      throw error;
    } finally {
      reader.rest();
    }
    if (count > 0) this.#adapt(count, handledMs - beganMs, cluster.nowMs() - handledMs);
  }

  /** A partition that `assign` has removed and added during the transaction may have loaded an outdated offset. */
  #reassigned({ starts }: Input<K, V>, { topic, partition }: TopicPartition): PartitionState<K, V> | undefined {
    const state = this.#parts.partitions.find(topic, partition);
    return state === undefined || state.isTouched || starts.has(state) ? undefined : state;
  }

  /** The longer a commit takes, the more records a transaction contains. */
  #adapt(count: number, handlingMs: number, commitMs: number): void {
    const fitting = Math.ceil((count * Math.max(targetMs, commitMs)) / Math.max(1, handlingMs));
    this.#recordsMax = Math.min(2 * this.#recordsMax, fitting, this.#parts.config['max.poll.records']);
  }

  /**
   * Queues the records, and returns a function that resolves when their handlers have finished. If time runs out, the
   * remaining records move to the next transaction.
   */
  #prepare({ records }: Input<K, V>): (transaction: Transaction<unknown, unknown>) => Promise<void> {
    const { cluster, gate, lifetime } = this.#parts;
    const { concurrency, orderBy, signal: ownSignal } = this.#options;
    const stop = new AbortController();
    const signal = ownSignal === undefined ? stop.signal : AbortSignal.any([stop.signal, ownSignal]);
    let isFirst = true;
    let wake = (): void => {};
    const poll = async (_: unknown, ended: AbortSignal): Promise<void> => {
      if (isFirst) ended.addEventListener('abort', () => wake(), { once: true });
      else if (!runner.isDone) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      isFirst = false;
      if (runner.isDone) stop.abort();
    };
    const handler: TransactionalHandler<K, V> = this.#handler;
    const attempt = this.#attempt;
    let transaction: Transaction<unknown, unknown>;
    const runner: RecordRunner<K, V> = new RecordRunner<K, V>(
      cluster,
      { concurrency, orderBy, signal },
      (record, context) => handler(record, { ...context, attempt, transaction }),
      { poll, gate, lifetime, isTransactional: true, wakePoll: () => wake() },
    );
    runner.add(records);
    this.#host.runner = runner;
    return async (begun) => {
      transaction = begun;
      const timer = cluster.runtime.timers.after(begun.timeoutMs * timeoutShare, () => stop.abort());
      try {
        await runner.run();
      } finally {
        timer.cancel();
      }
    };
  }

  /** Returns the next offsets of the transaction's partitions. Throws if a handled record would be read again. */
  async #offsetsAfter({ starts }: Input<K, V>): Promise<OffsetToCommit[]> {
    const { cluster, config, partitions, polling, isClosed } = this.#parts;
    const deadlineMs = cluster.nowMs() + config['request.timeout.ms'];
    // After `seekToBeginning` or `seekToEnd`, the position is being looked up.
    const isInLookup = (state: PartitionState<K, V>): boolean =>
      state.isAssigned && !state.hasPosition && state.failure === undefined;
    while ([...starts.keys()].some(isInLookup) && cluster.nowMs() < deadlineMs && !isClosed()) {
      await polling.arrival(deadlineMs, undefined);
    }
    const positions = new Map(partitions.positions().map((next) => [partitionKey(next.topic, next.partition), next]));
    return [...starts].flatMap(([state, start]) => {
      const next = state.isAssigned ? positions.get(partitionKey(state.topic, state.partition)) : undefined;
      // With `orderBy: 'key'`, a record may have been handled before an earlier record that is now left over.
      const isComplete = (next?.offset ?? start) > state.progress.lastReceived;
      if (!isComplete) throw new InterruptedError();
      return next ?? [];
    });
  }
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
  if (!(cause instanceof KafkaError) || (error as KafkaError).fatal) return false;
  if (transientCodes.has(cause.code)) return true;
  return cause.retriable && !(cause instanceof UnknownTopicOrPartitionError);
}
