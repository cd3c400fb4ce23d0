import { sleep } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import type { KafkaError } from '../errors.ts';
import type { Producer } from '../producer/producer.ts';
import type { Transaction } from '../producer/transactions/transaction.ts';
import { partitionKey, type TopicPartition } from '../topic-partition.ts';
import type { UnprocessedRecord } from './assigned-partitions.ts';
import type { ConsumerRecord } from './consumer-record.ts';

/** How `run` retries a record whose handler failed. */
export interface RetryOptions {
  /** Maximum number of attempts, the first one included; default: 1. */
  readonly attempts?: number | undefined;
  /**
   * The backoff in milliseconds before the second attempt, which doubles with each attempt. Default:
   * `retry.backoff.ms`, up to `retry.backoff.max.ms`.
   */
  readonly backoffMs?: number | undefined;
}

/** Receives a record whose handler failed. The record counts as processed when the promise resolves. */
export type DeadLetterFunction<K, V> = (record: ConsumerRecord<K, V>, error: unknown) => Promise<unknown>;

/** Writes a record whose handler failed to a topic. `signal` ends the wait for a topic that is not available. */
export type DeadLetterWriter<K, V> = (
  record: ConsumerRecord<K, V>,
  error: unknown,
  signal: AbortSignal,
) => Promise<unknown>;

/** Options of `run`. */
export interface RunOptions<K, V> {
  /** Maximum number of handlers that run at the same time; default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * Determines whether the records of a partition (default) or the records of a key are handled sequentially. All
   * records without a key count as one key.
   */
  readonly orderBy?: 'partition' | 'key' | undefined;
  /** Retries of a failed handler; default: none. */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic or function that receives a record after all attempts have failed. Without it, `run` throws the handler's
   * error, and the next consumer of the partition reads the record again.
   */
  readonly deadLetter?: string | DeadLetterFunction<K, V> | undefined;
  /**
   * Aborting ends `run`, which waits for the running handlers, commits the offsets of processed records and resolves.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Options of `run` for exactly-once processing. The records that a handler sends through its transaction are committed
 * together with the offset of the input record.
 */
export interface ExactlyOnceOptions<PK, PV>
  extends Pick<RunOptions<never, never>, 'concurrency' | 'orderBy' | 'signal'> {
  /** The producer that writes the output. It requires a `transactional.id` that no other running producer uses. */
  readonly exactlyOnce: Producer<PK, PV>;
  /** Retries of a transaction in which a handler has failed; default: none. */
  readonly retry?: RetryOptions | undefined;
}

/** Passed to a handler together with the record. */
export interface HandlerContext {
  /** Number of this attempt, starting with 1. */
  readonly attempt: number;
  /** Aborts when the partition is revoked. From then on, another member may also process the record. */
  readonly signal: AbortSignal;
}

/** Passed to a handler of `run` with `exactlyOnce`. */
export interface TransactionalContext<PK, PV> extends HandlerContext {
  /** The transaction for the output. Sends need not be awaited, because the commit waits for them. */
  readonly transaction: Transaction<PK, PV>;
}

/** Processes one record of a transaction. If it throws, the transaction is aborted. */
export type TransactionalHandler<K, V, PK = unknown, PV = unknown> = (
  record: ConsumerRecord<K, V>,
  context: TransactionalContext<PK, PV>,
) => unknown;

/** Processes one record, which counts as processed when the promise resolves. */
export type RecordHandler<K, V> = (record: ConsumerRecord<K, V>, context: HandlerContext) => unknown;

export interface RunnerParts<K, V> {
  /** Returns up to `max` records. Returns early without records when `isEnough` returns true. */
  readonly poll: (max: number, isEnough: () => boolean, signal: AbortSignal) => Promise<ConsumerRecord<K, V>[]>;
  readonly wakePoll: () => void;
  /** Closing the consumer ends the run normally. */
  readonly isClosed: () => boolean;
  readonly deadLetter: DeadLetterWriter<K, V> | undefined;
}

/**
 * The number of waiting records per concurrent handler. It keeps all handlers busy and still allows partitions to be
 * revoked quickly.
 */
const waitingPerHandler = 16;

interface Entry<K, V> {
  readonly record: ConsumerRecord<K, V>;
  readonly work: PartitionWork<K, V>;
  readonly lane: Lane<K, V>;
  isDone: boolean;
}

/** The unprocessed records of one partition, in the order of their offsets. */
interface PartitionWork<K, V> {
  readonly entries: Entry<K, V>[];
  readonly lost: AbortController;
  /** Aborted when no further handler or attempt may start. */
  readonly stopped: AbortController;
  runningCount: number;
  onIdle: (() => void)[];
}

/** Records that must be handled sequentially. */
interface Lane<K, V> {
  readonly key: string;
  readonly waiting: Entry<K, V>[];
  isRunning: boolean;
}

/**
 * Runs several handlers concurrently and preserves the order within a partition or key. Handlers may finish out of
 * order, but the partition's offset advances only up to the first unprocessed record, so only processed records are
 * committed.
 */
export class RecordRunner<K, V> {
  readonly #cluster: Cluster;
  readonly #options: RunOptions<K, V>;
  readonly #handler: RecordHandler<K, V>;
  readonly #parts: RunnerParts<K, V>;
  readonly #partitions = new Map<string, PartitionWork<K, V>>();
  readonly #lanes = new Map<string, Lane<K, V>>();
  readonly #ready: Lane<K, V>[] = [];
  readonly #concurrency: number;
  readonly #stop = new AbortController();
  #openCount = 0;
  #runningCount = 0;
  #failure: { readonly error: unknown } | undefined;
  #onIdle: (() => void) | undefined;

  constructor(cluster: Cluster, options: RunOptions<K, V>, handler: RecordHandler<K, V>, parts: RunnerParts<K, V>) {
    this.#cluster = cluster;
    this.#options = options;
    this.#handler = handler;
    this.#parts = parts;
    this.#concurrency = Math.max(1, options.concurrency ?? 1);
  }

  /**
   * Resolves when the signal aborts or the consumer is closed, and throws the final error of a handler or a poll. No
   * handler is running afterwards.
   */
  async run(): Promise<void> {
    const { signal } = this.#options;
    const onAbort = (): void => this.#stop.abort(signal?.reason);
    signal?.addEventListener('abort', onAbort, { once: true });
    if (signal?.aborted) onAbort();
    try {
      await this.#dispatch();
    } finally {
      signal?.removeEventListener('abort', onAbort);
      this.#stop.abort();
      await this.#allHandlersEnded();
    }
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Whether all polled records are processed. */
  get isDone(): boolean {
    return this.#openCount === 0;
  }

  /** The first record of the partition that is not processed. */
  firstUnprocessed(topic: string, partition: number): UnprocessedRecord | undefined {
    return this.#partitions.get(partitionKey(topic, partition))?.entries[0]?.record;
  }

  /** Starts no further handlers for these partitions. Resolves when the running handlers have finished. */
  async drain(partitions: readonly TopicPartition[]): Promise<void> {
    const waits: Promise<void>[] = [];
    for (const { topic, partition } of partitions) {
      const work = this.#partitions.get(partitionKey(topic, partition));
      if (work === undefined) continue;
      work.stopped.abort();
      if (work.runningCount > 0) waits.push(new Promise((resolve) => work.onIdle.push(resolve)));
    }
    await Promise.all(waits);
  }

  /** Called when the partition is revoked. Aborts the signal of its running handlers. */
  forget(topic: string, partition: number): void {
    const key = partitionKey(topic, partition);
    const work = this.#partitions.get(key);
    if (work === undefined) return;
    this.#partitions.delete(key);
    work.stopped.abort();
    work.lost.abort(new Error(`${topic}-${partition} was revoked`));
    for (const entry of work.entries) if (!entry.isDone) this.#openCount--;
    work.entries.length = 0;
    this.#parts.wakePoll();
  }

  async #dispatch(): Promise<void> {
    const openMax = this.#concurrency * waitingPerHandler;
    while (!this.#stop.signal.aborted && this.#failure === undefined) {
      const room = Math.max(0, openMax - this.#openCount);
      const isEnough = (): boolean =>
        this.#failure !== undefined || this.#stop.signal.aborted || (room === 0 && this.#openCount <= openMax / 2);
      let records: ConsumerRecord<K, V>[];
      try {
        records = await this.#parts.poll(room, isEnough, this.#stop.signal);
      } catch (error) {
        if (this.#stop.signal.aborted || this.#parts.isClosed()) return;
        throw error;
      }
      for (const record of records) this.#add(record);
      this.#start();
    }
  }

  #add(record: ConsumerRecord<K, V>): void {
    const { topic, partition } = record;
    const key = partitionKey(topic, partition);
    let work = this.#partitions.get(key);
    if (work === undefined) {
      work = { entries: [], lost: new AbortController(), stopped: new AbortController(), runningCount: 0, onIdle: [] };
      this.#partitions.set(key, work);
    }
    const lane = this.#laneOf(this.#options.orderBy === 'key' ? `${key}/${keyText(record.key)}` : key);
    const entry: Entry<K, V> = { record, work, lane, isDone: false };
    work.entries.push(entry);
    lane.waiting.push(entry);
    this.#openCount++;
    if (lane.waiting.length === 1 && !lane.isRunning) this.#ready.push(lane);
  }

  #laneOf(key: string): Lane<K, V> {
    let lane = this.#lanes.get(key);
    if (lane === undefined) {
      lane = { key, waiting: [], isRunning: false };
      this.#lanes.set(key, lane);
    }
    return lane;
  }

  #start(): void {
    while (this.#runningCount < this.#concurrency && !this.#stop.signal.aborted && this.#failure === undefined) {
      const lane = this.#ready.shift();
      if (lane === undefined) return;
      const entry = lane.waiting.shift();
      if (entry === undefined) this.#lanes.delete(lane.key);
      else if (entry.work.stopped.signal.aborted) this.#continue(lane);
      else void this.#work(entry);
    }
  }

  /** Called at the end of the lane's turn. A lane that has more records is queued again. */
  #continue(lane: Lane<K, V>): void {
    lane.isRunning = false;
    if (lane.waiting.length > 0) this.#ready.push(lane);
    else this.#lanes.delete(lane.key);
  }

  async #work(entry: Entry<K, V>): Promise<void> {
    const { work, lane } = entry;
    lane.isRunning = true;
    work.runningCount++;
    this.#runningCount++;
    try {
      if (await this.#handle(entry)) this.#complete(entry);
    } catch (error) {
      // If the partition was revoked, the revocation is the reason why the handler failed.
      if (!work.lost.signal.aborted) this.#failure ??= { error };
    }
    work.runningCount--;
    this.#runningCount--;
    if (work.runningCount === 0) for (const resolve of work.onIdle.splice(0)) resolve();
    this.#continue(lane);
    this.#start();
    if (this.#runningCount === 0) this.#onIdle?.();
    this.#parts.wakePoll();
  }

  #complete(entry: Entry<K, V>): void {
    entry.isDone = true;
    const { entries } = entry.work;
    if (entries.length > 0) this.#openCount--;
    while (entries[0]?.isDone) entries.shift();
  }

  /** Returns true when the record is processed, false when the run or the partition ended first. */
  async #handle({ record, work }: Entry<K, V>): Promise<boolean> {
    const attemptsMax = Math.max(1, this.#options.retry?.attempts ?? 1);
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#handler(record, { attempt, signal: work.lost.signal });
        return true;
      } catch (error) {
        if (work.lost.signal.aborted) return false;
        if (attempt >= attemptsMax) {
          if (this.#parts.deadLetter === undefined) throw error;
          return this.#writeDeadLetter(record, error, AbortSignal.any([work.stopped.signal, this.#stop.signal]));
        }
        this.#cluster.logger.warn({ err: error, ...placeOf(record), attempt }, 'handler failed, retrying');
        const { backoffMs } = this.#options.retry ?? {};
        const pauseMs = backoffMs === undefined ? this.#cluster.retryPauseMs(attempt) : backoffMs * 2 ** (attempt - 1);
        const ended = AbortSignal.any([work.stopped.signal, this.#stop.signal]);
        await sleep(this.#cluster.runtime.timers, pauseMs, ended).catch(() => undefined);
        if (ended.aborted) return false;
      }
    }
  }

  /**
   * Returns false if the run ended or the partition was revoked while the record was waiting for its dead letter topic.
   * The record was then not written and will be read again.
   */
  async #writeDeadLetter(record: ConsumerRecord<K, V>, error: unknown, ended: AbortSignal): Promise<boolean> {
    try {
      await this.#parts.deadLetter?.(record, error, ended);
      return true;
    } catch (failure) {
      if (ended.aborted && failure === ended.reason) return false;
      throw failure;
    }
  }

  async #allHandlersEnded(): Promise<void> {
    if (this.#runningCount === 0) return;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
  }
}

function keyText(key: unknown): string {
  if (key === null || key === undefined) return '';
  if (key instanceof Uint8Array) return `k${Buffer.from(key).toString('latin1')}`;
  return typeof key === 'string' ? `k${key}` : `k${JSON.stringify(key)}`;
}

function placeOf({ topic, partition, offset }: { topic: string; partition: number; offset: bigint }): object {
  return { topic, partition, offset: String(offset) };
}

/** Returns an error's name and message, for the headers of a dead letter. */
export function describeError(error: unknown): { name: string; message: string } {
  const known = error as Partial<KafkaError> | undefined;
  return { name: known?.name ?? 'Error', message: known?.message ?? String(error) };
}
