import { AsyncLocalStorage } from 'node:async_hooks';
import { backoffMs, sleep } from '@naru/runtime';
import { captureContext } from '../async-context.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type ConsumerRecord, RecordDeserializationError } from '../consumer-record.ts';
import { KafkaError } from '../errors.ts';
import type { Producer } from '../producer/producer.ts';
import type { Transaction } from '../producer/transactions/transaction.ts';
import { EventLoopShare } from '../rules/event-loop-share.ts';
import type { ObservableResults } from '../rules/observable-results.ts';
import { partitionKey } from '../topic-partition.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import { orderingKey } from './deserialization.ts';
import { until } from './groups/processed-commits.ts';
import { OpenRecords } from './open-records.ts';
import type { PartitionState } from './partition-state.ts';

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
  readonly deadLetter?: string | DeadLetterFunction<K, V> | null | undefined;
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
  readonly results: ObservableResults;
  readonly wakePoll: () => void;
  /** Closing the consumer ends the run normally. */
  readonly isClosed: () => boolean;
  readonly deadLetter?: DeadLetterWriter<K, V> | null | undefined;
  /** Returns a function that undoes a handler's changes to the record. Required for retries and dead letters. */
  readonly preserve?: ((record: ConsumerRecord<K, V>) => () => Promise<ConsumerRecord<K, V>>) | undefined;
}

/**
 * The number of waiting records per concurrent handler. It keeps all handlers busy and still allows partitions to be
 * revoked quickly.
 */
const waitingPerHandler = 16;
/** A poll costs more than a quick handler, so it waits until this many places are free. */
const refillMin = 12;

/**
 * How long `close` and `unsubscribe` wait for the handler that has called them. If that handler awaits the call, each
 * is waiting for the other.
 */
export const callingHandlerMs = 1_000;

/** The record whose handler has made the current call. */
const callingRecord = new AsyncLocalStorage<OpenRecords<unknown, unknown>>();

/** The handlers of one partition. */
interface PartitionWork {
  readonly name: string;
  readonly lost: AbortController;
  /** Aborted when the records that are being handled get no further attempt. */
  stopped: AbortController;
}

/** Records that must be handled sequentially. A lane exists while it is ready or its handler is running. */
interface Lane<K, V> {
  readonly partition: string;
  readonly key: string;
  waiting: OpenRecords<K, V>[];
}

/** Runs several handlers concurrently and preserves the order within a partition or key. */
export class RecordRunner<K, V> {
  readonly #cluster: Cluster;
  readonly #options: RunOptions<K, V>;
  readonly #handler: RecordHandler<K, V>;
  readonly #parts: RunnerParts<K, V>;
  readonly #partitions = new Map<PartitionState<K, V>, PartitionWork>();
  /** By the name of the partition, because a handler can outlive an assignment, and then by key. */
  readonly #lanes = new Map<string, Map<string, Lane<K, V>>>();
  readonly #ready: Lane<K, V>[] = [];
  readonly #concurrency: number;
  readonly #stop = new AbortController();
  /** The failed attempts of records that were put back between two attempts. */
  readonly #failedAttempts = new WeakMap<object, number>();
  readonly #inContext = captureContext();
  readonly #share: EventLoopShare;
  readonly #running = new Set<OpenRecords<K, V>>();
  /** Called when a handler has ended. */
  readonly #watchers: (() => void)[] = [];
  #waitingCount = 0;
  #isYielding = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(cluster: Cluster, options: RunOptions<K, V>, handler: RecordHandler<K, V>, parts: RunnerParts<K, V>) {
    this.#cluster = cluster;
    this.#options = options;
    this.#handler = handler;
    this.#parts = parts;
    this.#concurrency = options.concurrency ?? 1;
    this.#share = EventLoopShare.of(cluster.runtime);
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
      await this.#until(() => this.#running.size === 0);
    }
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Whether all polled records are processed. */
  get isDone(): boolean {
    return this.#waitingCount + this.#running.size === 0;
  }

  get #room(): number {
    return Math.max(0, this.#concurrency * waitingPerHandler - this.#waitingCount - this.#running.size);
  }

  get #isEnding(): boolean {
    return this.#failure !== undefined || this.#stop.signal.aborted;
  }

  /** Queues polled records. Their handlers start when the poll has returned. */
  add(polled: readonly OpenRecords<K, V>[]): void {
    for (const records of polled) {
      const { state } = records;
      // All records are open before a key's `toJSON` can run.
      for (const open of records.removeWaiting().map((record) => new OpenRecords(state, [record]))) this.#enqueue(open);
    }
  }

  /**
   * Resolves when the running handlers of these partitions have finished, and returns false if the caller is one of
   * them and is still running. The gate is already closed, so no further handler starts.
   */
  async drain(states: readonly PartitionState<K, V>[]): Promise<boolean> {
    const caller = callingRecord.getStore() as OpenRecords<K, V>;
    const callerDeadlineMs = this.#cluster.nowMs() + callingHandlerMs;
    for (const state of states) this.#partitions.get(state)?.stopped.abort();
    const leaving = new Set(states);
    for (const open of [...this.#running].filter(({ state }) => leaving.has(state))) {
      const ended = this.#until(() => !this.#running.has(open) || !this.#partitions.has(open.state));
      await (open === caller ? until(this.#cluster, ended, callerDeadlineMs) : ended);
    }
    return !this.#running.has(caller);
  }

  /** Called when the open records were discarded. Running handlers finish, but are not retried. */
  onMoved(state: PartitionState<K, V>): void {
    const work = this.#partitions.get(state);
    if (work === undefined) return;
    work.stopped.abort();
    work.stopped = new AbortController();
    this.#removeClosed(state);
  }

  /** Aborts the signal of the partition's running handlers. Their results no longer count. */
  forget(state: PartitionState<K, V>): void {
    this.onMoved(state);
    this.#partitions.get(state)?.lost.abort(new Error(`${state.topic}-${state.partition} was revoked`));
    this.#partitions.delete(state);
    this.#notify();
  }

  async #dispatch(): Promise<void> {
    for (let wasFull = false; !this.#isEnding; ) {
      // After a wait that has timed out, even the last few places are used.
      const max: number = wasFull || this.#room >= refillMin ? this.#room : 0;
      wasFull = max === 0;
      try {
        await this.#parts.poll(max, () => this.#isEnding || (max === 0 && this.#room >= refillMin), this.#stop.signal);
      } catch (error) {
        if (this.#stop.signal.aborted || this.#parts.isClosed()) return;
        // The records that precede the error of a partition are handled first.
        const isOfPartition = error instanceof KafkaError && error.partition !== undefined;
        if (isOfPartition) await this.#until(() => this.#running.size === 0 && !this.#isYielding);
        throw error;
      }
      this.#start();
    }
  }

  #enqueue(open: OpenRecords<K, V>): void {
    const { state } = open;
    let work = this.#partitions.get(state);
    if (work === undefined) {
      const name = partitionKey(state.topic, state.partition);
      work = { name, lost: new AbortController(), stopped: new AbortController() };
      this.#partitions.set(state, work);
    }
    if (work.stopped.signal.aborted) work.stopped = new AbortController();
    const key = this.#options.orderBy === 'key' ? keyText(open.waiting && orderingKey(open.waiting)) : '';
    const lanes = this.#lanes.get(work.name) ?? new Map<string, Lane<K, V>>();
    let lane = lanes.get(key);
    if (lane === undefined) {
      lane = { partition: work.name, key, waiting: [] };
      this.#lanes.set(work.name, lanes.set(key, lane));
      this.#ready.push(lane);
    }
    lane.waiting.push(open);
    this.#waitingCount++;
  }

  #start(hasYielded = false): void {
    for (
      let mayYield = !hasYielded;
      this.#running.size < this.#concurrency && this.#ready.length > 0;
      mayYield = true
    ) {
      if (this.#isEnding || this.#isYielding) return;
      const turn = mayYield ? this.#share.turnIfDue() : undefined;
      if (turn !== undefined) return void this.#startAfter(turn);
      const lane = this.#ready.shift() as Lane<K, V>;
      const open = lane.waiting[0];
      if (open !== undefined && this.#admits(open)) void this.#work(open, lane);
      else this.#continue(lane);
    }
  }

  async #startAfter(turn: Promise<void>): Promise<void> {
    this.#isYielding = true;
    await turn;
    this.#isYielding = false;
    this.#start(true);
    this.#notify();
  }

  #admits(open: OpenRecords<K, V>): boolean {
    if (open.stage !== 'closed' && this.#parts.gate.admits(open.state)) return true;
    this.#removeClosed(open.state);
    return false;
  }

  /** Frees the places of the records that were put back or discarded. */
  #removeClosed({ topic, partition }: PartitionState<K, V>): void {
    for (const lane of this.#lanes.get(partitionKey(topic, partition))?.values() ?? []) {
      this.#waitingCount -= lane.waiting.length;
      lane.waiting = lane.waiting.filter((open) => open.stage !== 'closed');
      this.#waitingCount += lane.waiting.length;
    }
    this.#parts.wakePoll();
  }

  /** Called at the end of the lane's turn. A lane that has more records is queued again. */
  #continue(lane: Lane<K, V>): void {
    if (lane.waiting.length > 0) return void this.#ready.push(lane);
    const lanes = this.#lanes.get(lane.partition);
    lanes?.delete(lane.key);
    if (lanes?.size === 0) this.#lanes.delete(lane.partition);
  }

  async #work(open: OpenRecords<K, V>, lane: Lane<K, V>): Promise<void> {
    const work = this.#partitions.get(open.state) as PartitionWork;
    lane.waiting.shift();
    this.#waitingCount--;
    this.#running.add(open);
    try {
      // A handler may have returned only because its signal has aborted.
      if ((await this.#handle(open, work)) && !work.lost.signal.aborted) open.finish();
    } catch (error) {
      // If the partition was revoked, the revocation is the reason why the handler failed.
      if (!work.lost.signal.aborted) this.#failure ??= { error };
    }
    this.#running.delete(open);
    this.#continue(lane);
    this.#start();
    this.#notify();
    if (this.#isEnding || this.#room >= refillMin) this.#parts.wakePoll();
  }

  /** Returns true when the record is processed, false when the run ended or the partition was steered first. */
  async #handle(open: OpenRecords<K, V>, work: PartitionWork): Promise<boolean> {
    let record = open.take('running');
    const restore = this.#parts.preserve?.(record);
    const firstError = record.error;
    // A deserializer that fails during the restoration fails the next attempt.
    const checked = (restored: ConsumerRecord<K, V>): ConsumerRecord<K, V> => {
      if (restored.error !== firstError && restored.error instanceof RecordDeserializationError) throw restored.error;
      return restored;
    };
    const stopped = work.stopped.signal;
    const { signal } = work.lost;
    for (let attempt = 1 + (this.#failedAttempts.get(record) ?? 0); ; attempt++) {
      try {
        const call = (): unknown => callingRecord.run(open, this.#handler, checked(record), { attempt, signal });
        this.#parts.results.check(await this.#inContext(call), 'the handler of run');
        return true;
      } catch (error) {
        const isLast = attempt >= (this.#options.retry?.attempts ?? 1);
        if (signal.aborted || restore === undefined || (isLast && !this.#parts.deadLetter)) throw error;
        record = await restore();
        if (isLast) {
          if (!(await this.#writeDeadLetter(record, error, work))) return this.#putBack(open, checked(await restore()));
          open.needsNoAcknowledgement();
          return true;
        }
        this.#cluster.logger.warn({ err: error, ...placeOf(record), attempt }, 'handler failed, retrying');
        const firstMs = this.#options.retry?.backoffMs;
        const pauseMs = firstMs === undefined ? this.#cluster.retryPauseMs(attempt) : backoffMs(attempt - 1, firstMs);
        const ended = AbortSignal.any([stopped, this.#stop.signal]);
        await sleep(this.#cluster.runtime.timers, pauseMs, ended).catch(() => undefined);
        this.#failedAttempts.set(record, attempt);
        if (this.#stop.signal.aborted) return false;
        if (!this.#admits(open)) return this.#putBack(open, checked(record));
      }
    }
  }

  #putBack(open: OpenRecords<K, V>, restored: ConsumerRecord<K, V>): false {
    if (open.stage === 'closed') return false;
    open.reopen(restored);
    open.state.putBack();
    this.#removeClosed(open.state);
    return false;
  }

  /** Returns false if the run ends or the partition is revoked first. The record will then be read again. */
  async #writeDeadLetter(record: ConsumerRecord<K, V>, error: unknown, work: PartitionWork): Promise<boolean> {
    if (this.#stop.signal.aborted || this.#parts.gate.isClosing) {
      // The application may have closed what the handler needs, so the error says nothing about the record.
      const message = 'handler failed during the shutdown; the record will be read again';
      this.#cluster.logger.warn({ err: error, ...placeOf(record) }, message);
      return false;
    }
    const ended = AbortSignal.any([work.stopped.signal, work.lost.signal, this.#stop.signal]);
    try {
      const result = await this.#inContext(() => this.#parts.deadLetter?.(record, error, ended));
      this.#parts.results.check(result, 'the function deadLetter');
      return true;
    } catch (failure) {
      if (ended.aborted && failure === ended.reason) return false;
      throw failure;
    }
  }

  async #until(isReached: () => boolean): Promise<void> {
    while (!isReached()) await new Promise<void>((resolve) => this.#watchers.push(resolve));
  }

  #notify(): void {
    if (this.#watchers.length > 0) for (const resolve of this.#watchers.splice(0)) resolve();
  }
}

/** Equal keys must have the same text. Different keys may share one, which only lowers the concurrency. */
function keyText(key: unknown): string {
  if (key === null || key === undefined) return '';
  if (key instanceof Uint8Array) return `k${Buffer.from(key).toString('latin1')}`;
  if (typeof key !== 'object') return `k${String(key)}`;
  try {
    return `k${JSON.stringify(key, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value))}`;
  } catch {
    return 'k';
  }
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
