import { AsyncLocalStorage } from 'node:async_hooks';
import { backoffMs, sleep } from '@naru/runtime';
import { captureContext } from '../async-context.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { KafkaError } from '../errors.ts';
import type { Producer } from '../producer/producer.ts';
import type { Transaction } from '../producer/transactions/transaction.ts';
import { partitionKey, type TopicPartition } from '../topic-partition.ts';
import type { UnprocessedRecord } from './assigned-partitions.ts';
import type { ConsumerRecord } from './consumer-record.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import { until } from './groups/processed-commits.ts';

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
  /**
   * Aborts when the partition is revoked, or when a worker's job loses its lock, times out or outlasts `close`. From
   * then on, another member may also process the record.
   */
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
  /** Passes up to `max` records to `add`. Returns early without records when `isEnough` returns true. */
  readonly poll: (max: number, isEnough: () => boolean, signal: AbortSignal) => Promise<unknown>;
  readonly gate: DeliveryGate<K, V>;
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

/**
 * How long `close` and `unsubscribe` wait for the handler that has called them. If that handler awaits the call, each
 * is waiting for the other.
 */
export const callingHandlerMs = 1_000;

/** The record whose handler has made the current call. */
const callingEntry = new AsyncLocalStorage<Entry<unknown, unknown>>();

interface Entry<K, V> {
  readonly record: ConsumerRecord<K, V>;
  readonly work: PartitionWork<K, V>;
  readonly lane: Lane<K, V>;
  /** `dropped` means that the record no longer counts, because it was put back or the position has moved. */
  state: 'waiting' | 'running' | 'done' | 'dropped';
}

/** The unprocessed records of one partition, in the order of their offsets. */
interface PartitionWork<K, V> {
  entries: Entry<K, V>[];
  readonly lost: AbortController;
  /** Aborted when the records that are being handled get no further attempt. */
  stopped: AbortController;
  /** The handlers that are running, each with a function to call when it ends. */
  readonly running: Map<Entry<K, V>, (() => void)[]>;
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
  /** By topic and partition number, because every poll looks up the partitions that have unprocessed records. */
  readonly #partitions = new Map<string, Map<number, PartitionWork<K, V>>>();
  readonly #lanes = new Map<string, Lane<K, V>>();
  readonly #ready: Lane<K, V>[] = [];
  readonly #concurrency: number;
  readonly #stop = new AbortController();
  /** The failed attempts of records that were put back between two attempts. */
  readonly #failedAttempts = new WeakMap<object, number>();
  readonly #inContext = captureContext();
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
    return this.#partitions.get(topic)?.get(partition)?.entries[0]?.record;
  }

  /** Queues polled records. Their handlers start when the poll has returned. */
  add(records: readonly ConsumerRecord<K, V>[]): void {
    for (const record of records) this.#enqueue(record);
  }

  /**
   * Resolves when the running handlers of these partitions have finished, and returns false if the caller is one of
   * them and is still running. The gate is already closed, so no further handler starts.
   */
  async drain(partitions: readonly TopicPartition[]): Promise<boolean> {
    const caller = callingEntry.getStore();
    const waits: Promise<unknown>[] = [];
    for (const { topic, partition } of partitions) {
      const work = this.#partitions.get(topic)?.get(partition);
      work?.stopped.abort();
      for (const [entry, onEnd] of work?.running ?? []) {
        const ended = new Promise<void>((resolve) => onEnd.push(resolve));
        waits.push(entry === caller ? until(this.#cluster, ended, this.#cluster.nowMs() + callingHandlerMs) : ended);
      }
    }
    await Promise.all(waits);
    return !caller?.work.running.has(caller);
  }

  /** Called when the position has moved. Running handlers finish, but their records no longer affect the position. */
  drop(topic: string, partition: number): void {
    const work = this.#partitions.get(topic)?.get(partition);
    if (work === undefined) return;
    work.stopped.abort();
    work.stopped = new AbortController();
    this.#remove(work, () => true);
    this.#parts.wakePoll();
  }

  /** Called when the partition is revoked. Aborts the signal of its running handlers. */
  forget(topic: string, partition: number): void {
    const ofTopic = this.#partitions.get(topic);
    this.drop(topic, partition);
    ofTopic?.get(partition)?.lost.abort(new Error(`${topic}-${partition} was revoked`));
    ofTopic?.delete(partition);
    if (ofTopic?.size === 0) this.#partitions.delete(topic);
  }

  async #dispatch(): Promise<void> {
    const openMax = this.#concurrency * waitingPerHandler;
    while (!this.#stop.signal.aborted && this.#failure === undefined) {
      const room = Math.max(0, openMax - this.#openCount);
      const isEnough = (): boolean =>
        this.#failure !== undefined || this.#stop.signal.aborted || (room === 0 && this.#openCount <= openMax / 2);
      try {
        await this.#parts.poll(room, isEnough, this.#stop.signal);
      } catch (error) {
        if (this.#stop.signal.aborted || this.#parts.isClosed()) return;
        // The records that precede the error of a partition are handled first.
        if (error instanceof KafkaError && error.partition !== undefined) await this.#allHandlersEnded();
        throw error;
      }
      this.#start();
    }
  }

  #enqueue(record: ConsumerRecord<K, V>): void {
    const { topic, partition } = record;
    const key = partitionKey(topic, partition);
    let work = this.#partitions.get(topic)?.get(partition);
    if (work === undefined) {
      work = { entries: [], lost: new AbortController(), stopped: new AbortController(), running: new Map() };
      this.#partitions.set(topic, (this.#partitions.get(topic) ?? new Map()).set(partition, work));
    }
    const lane = this.#laneOf(this.#options.orderBy === 'key' ? `${key}/${keyText(record.key)}` : key);
    const entry: Entry<K, V> = { record, work, lane, state: 'waiting' };
    // A record that was put back can precede records that are running or done.
    const before = work.entries.findLastIndex((other) => other.record.offset < record.offset);
    work.entries.splice(before + 1, 0, entry);
    if (work.stopped.signal.aborted) work.stopped = new AbortController();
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
      else if (entry.state === 'waiting' && this.#admit(entry)) void this.#work(entry);
      else this.#continue(lane);
    }
  }

  /** If the partition may not be read now, puts back this record and all waiting records of the partition. */
  #admit(entry: Entry<K, V>): boolean {
    const { gate, wakePoll } = this.#parts;
    if (gate.admits(entry.record)) return true;
    const removed = this.#remove(entry.work, (other) => other === entry || other.state === 'waiting');
    gate.putBack(removed.map(({ record }) => record));
    wakePoll();
    return false;
  }

  #remove(work: PartitionWork<K, V>, isRemoved: (entry: Entry<K, V>) => boolean): Entry<K, V>[] {
    const removed = work.entries.filter((entry) => entry.state !== 'done' && isRemoved(entry));
    for (const entry of removed) entry.state = 'dropped';
    this.#openCount -= removed.length;
    work.entries = work.entries.filter((entry) => entry.state !== 'dropped');
    while (work.entries[0]?.state === 'done') work.entries.shift();
    return removed;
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
    entry.state = 'running';
    work.running.set(entry, []);
    this.#runningCount++;
    try {
      if (await this.#handle(entry)) this.#complete(entry);
    } catch (error) {
      // If the partition was revoked, the revocation is the reason why the handler failed.
      if (!work.lost.signal.aborted) this.#failure ??= { error };
    }
    this.#runningCount--;
    for (const resolve of work.running.get(entry) ?? []) resolve();
    work.running.delete(entry);
    this.#continue(lane);
    this.#start();
    if (this.#runningCount === 0) this.#onIdle?.();
    this.#parts.wakePoll();
  }

  #complete(entry: Entry<K, V>): void {
    if (entry.state === 'dropped') return;
    entry.state = 'done';
    this.#openCount--;
    const { entries } = entry.work;
    while (entries[0]?.state === 'done') entries.shift();
  }

  /** Returns true when the record is processed, false when the run ended or the partition was steered first. */
  async #handle(entry: Entry<K, V>): Promise<boolean> {
    const { record, work } = entry;
    const stopped = work.stopped.signal;
    const attemptsMax = Math.max(1, this.#options.retry?.attempts ?? 1);
    for (let attempt = 1 + (this.#failedAttempts.get(record) ?? 0); ; attempt++) {
      try {
        await this.#inContext(() =>
          callingEntry.run(entry, this.#handler, record, { attempt, signal: work.lost.signal }),
        );
        return true;
      } catch (error) {
        if (work.lost.signal.aborted) return false;
        if (attempt >= attemptsMax) {
          if (this.#parts.deadLetter === undefined) throw error;
          const ended = AbortSignal.any([work.stopped.signal, work.lost.signal, this.#stop.signal]);
          if (await this.#writeDeadLetter(record, error, ended)) return true;
          if (entry.state !== 'dropped') this.#admit(entry);
          return false;
        }
        this.#cluster.logger.warn({ err: error, ...placeOf(record), attempt }, 'handler failed, retrying');
        const firstMs = this.#options.retry?.backoffMs;
        const pauseMs = firstMs === undefined ? this.#cluster.retryPauseMs(attempt) : backoffMs(attempt - 1, firstMs);
        const ended = AbortSignal.any([stopped, this.#stop.signal]);
        await sleep(this.#cluster.runtime.timers, pauseMs, ended).catch(() => undefined);
        this.#failedAttempts.set(record, attempt);
        if (entry.state === 'dropped' || !this.#admit(entry) || this.#stop.signal.aborted) return false;
      }
    }
  }

  /**
   * Returns false if the run ended or the partition was revoked while the record was waiting for its dead letter topic.
   * The record was then not written and will be read again.
   */
  async #writeDeadLetter(record: ConsumerRecord<K, V>, error: unknown, ended: AbortSignal): Promise<boolean> {
    try {
      await this.#inContext(() => this.#parts.deadLetter?.(record, error, ended));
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

export function placeOf({ topic, partition, offset }: { topic: string; partition: number; offset: bigint }): object {
  return { topic, partition, offset: String(offset) };
}

/** Returns an error's name and message, for the headers of a dead letter. */
export function describeError(error: unknown): { name: string; message: string } {
  const known = error as Partial<KafkaError> | undefined;
  const textOf = (value: unknown): string => (Object(value).toString === undefined ? '' : String(value));
  return { name: textOf(known?.name ?? 'Error'), message: textOf(known?.message ?? error) };
}
