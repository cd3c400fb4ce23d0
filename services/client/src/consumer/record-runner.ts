import { AsyncLocalStorage } from 'node:async_hooks';
import { backoffMs, formatMs, sleep } from '@naru/runtime';
import { captureContext } from '../async-context.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type ConsumerRecord, RecordDeserializationError } from '../consumer-record.ts';
import { type KafkaError, UnrecoverableError } from '../errors.ts';
import { PostponeError } from '../postpone-error.ts';
import { EventLoopShare } from '../rules/event-loop-share.ts';
import type { Lifetime } from '../rules/lifetime.ts';
import { ReturnedGeneratorError, returnedWork } from '../rules/returned-work.ts';
import { partitionKey } from '../topic-partition.ts';
import { nameOf } from './acknowledgements.ts';
import type { TakeLimits } from './buffered-records.ts';
import type { DeliveryGate } from './delivery-gate.ts';
import { until } from './groups/processed-commits.ts';
import type { OpenDelivery, PartitionState } from './partition-state.ts';
import { ConsumerRecord as ReadRecord } from './read-record.ts';
import { type Lane, RecordLanes } from './record-lanes.ts';
import type { DeadLetterWriter, RecordHandler, RunOptions } from './run-options.ts';

export interface RunnerParts<K, V> {
  /** Passes records to `add`, within limits that change while it waits. Returns early when the signal aborts. */
  readonly poll: (limits: Pick<TakeLimits, 'max' | 'maxOf'>, signal: AbortSignal) => Promise<unknown>;
  readonly gate: DeliveryGate<K, V>;
  readonly wakePoll: () => void;
  /** That of the consumer. Closing it ends the run normally. */
  readonly lifetime: Lifetime;
  /** In a transaction, every failure ends the runner, and the transaction is repeated as a whole. */
  readonly isTransactional?: boolean;
  readonly deadLetter?: DeadLetterWriter<K, V> | null | undefined;
  /** Returns a function that undoes a handler's changes to the record. Without it, the record is fetched again. */
  readonly preserve?: ((record: ConsumerRecord<K, V>) => () => Promise<ConsumerRecord<K, V>>) | undefined;
}

/**
 * The number of waiting records per concurrent handler. It keeps all handlers busy and still allows partitions to be
 * revoked quickly.
 */
const waitingPerHandler = 16;
/** A poll costs more than a quick handler, so it waits until this many places are free. */
const refillMin = 12;
/** A handler that holds up other records for this long is named in the consumer's health. */
const stuckMs = 10_000;

/**
 * How long `close` and `unsubscribe` wait for the handler that has called them. If that handler awaits the call, each
 * is waiting for the other.
 */
export const callingHandlerMs = 1_000;

/** The record whose handler has made the current call. */
const callingRecord = new AsyncLocalStorage<object>();

/** The handlers of one partition. */
interface PartitionWork {
  readonly name: string;
  readonly lost: AbortController;
  /** Aborted when the records that are being handled get no further attempt. */
  stopped: AbortController;
}

/** What a record keeps from one attempt to the next. */
interface Attempts<K, V> {
  failedCount: number;
  readonly restore: (() => Promise<ConsumerRecord<K, V>>) | undefined;
  /** The error with which the record was returned as bytes. Any other comes from its restoration. */
  readonly firstError: unknown;
}

/** Runs several handlers concurrently and preserves the order within a partition or key. */
export class RecordRunner<K, V> {
  readonly #cluster: Cluster;
  readonly #options: RunOptions<K, V>;
  readonly #handler: RecordHandler<K, V>;
  readonly #parts: RunnerParts<K, V>;
  readonly #lifetime: Lifetime;
  readonly #partitions = new Map<PartitionState<K, V>, PartitionWork>();
  readonly #lanes: RecordLanes<K, V>;
  readonly #concurrency: number;
  readonly #attempts = new WeakMap<object, Attempts<K, V>>();
  readonly #inContext = captureContext();
  readonly #share: EventLoopShare;
  readonly #running = new Set<OpenDelivery<K, V>>();
  /** Called when a handler has ended. */
  readonly #watchers: (() => void)[] = [];
  #isFull = false;
  #isYielding = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(cluster: Cluster, options: RunOptions<K, V>, handler: RecordHandler<K, V>, parts: RunnerParts<K, V>) {
    this.#cluster = cluster;
    this.#options = options;
    this.#handler = handler;
    this.#parts = parts;
    this.#lifetime = parts.lifetime.child();
    this.#lanes = new RecordLanes(options.orderBy === 'key');
    this.#concurrency = options.concurrency ?? 1;
    this.#share = EventLoopShare.of(cluster.runtime);
  }

  /**
   * Resolves when the signal aborts or the consumer is closed, and throws the final error of a handler or a poll. No
   * handler is running afterwards.
   */
  async run(): Promise<void> {
    const { signal } = this.#options;
    const lifetime = this.#lifetime;
    const close = (): void => lifetime.close();
    signal?.addEventListener('abort', close, { once: true });
    if (signal?.aborted) close();
    try {
      while (lifetime.phase === 'open') {
        await this.#parts.poll(this, lifetime.closing);
        this.#start();
      }
    } catch (error) {
      if (lifetime.phase === 'open' && this.#parts.lifetime.phase === 'open') throw error;
    } finally {
      signal?.removeEventListener('abort', close);
      close();
      await this.#until(() => this.#running.size === 0);
    }
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Whether all polled records are processed. */
  get isDone(): boolean {
    return this.#lanes.waitingCount + this.#running.size === 0;
  }

  /** The number of records that a poll may add. Records behind a busy lane must not leave a handler idle. */
  get max(): number {
    const idleCount = this.#concurrency - this.#running.size;
    const room = this.#concurrency * waitingPerHandler - this.#lanes.waitingCount - this.#running.size;
    if (room >= refillMin) return room;
    return this.#lanes.ready.length === 0 ? idleCount * waitingPerHandler : 0;
  }

  /** The same for one partition, which needs records only for the handlers that its order permits. */
  readonly maxOf: NonNullable<TakeLimits['maxOf']> = ({ progress }) => {
    const room = (this.#options.orderBy === 'key' ? this.#concurrency : 1) * waitingPerHandler - progress.open.size;
    return room >= refillMin ? room : 0;
  };

  /** Describes a record that holds up others. */
  get reason(): string | undefined {
    for (const { current, failure, sinceMs, waiting } of this.#lanes.all()) {
      const runningMs = this.#cluster.nowMs() - sinceMs;
      if (current === undefined) continue;
      if (failure !== undefined) return `${nameOf(current)} is retried after: ${failure}`;
      if (runningMs >= stuckMs && waiting.length > 0)
        return `the handler of ${nameOf(current)} has run for ${formatMs(runningMs)}, and later records wait for it`;
    }
    return undefined;
  }

  /** Queues polled records. Their handlers start when the poll has returned. */
  add(polled: readonly OpenDelivery<K, V>[]): void {
    for (const records of polled) {
      const { progress } = records;
      const { name } = this.#workOf(progress.state);
      // All records are open before a key's `toJSON` can run.
      for (const open of records.removeWaiting().map((record) => progress.deliver([record])))
        this.#lanes.add(name, open);
    }
  }

  /**
   * Resolves when the running handlers of these partitions have finished, and returns false if the caller is one of
   * them and is still running. The gate is already closed, so no further handler starts.
   */
  async drain(states: readonly PartitionState<K, V>[]): Promise<boolean> {
    const caller = callingRecord.getStore() as OpenDelivery<K, V>;
    const callerDeadlineMs = this.#cluster.nowMs() + callingHandlerMs;
    for (const state of states) this.#partitions.get(state)?.stopped.abort();
    const leaving = new Set(states);
    for (const open of [...this.#running].filter(({ progress }) => leaving.has(progress.state))) {
      const ended = this.#until(() => !this.#running.has(open) || !this.#partitions.has(open.progress.state));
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

  #workOf(state: PartitionState<K, V>): PartitionWork {
    let work = this.#partitions.get(state);
    if (work === undefined) {
      const name = partitionKey(state.topic, state.partition);
      work = { name, lost: new AbortController(), stopped: new AbortController() };
      this.#partitions.set(state, work);
    }
    if (work.stopped.signal.aborted) work.stopped = new AbortController();
    return work;
  }

  /** Starts handlers, and wakes the poll if it can add records. `freed` has just lost one. */
  #start(freed?: PartitionState<K, V>, hasYielded = false): void {
    const { ready } = this.#lanes;
    for (let mayYield = !hasYielded; this.#running.size < this.#concurrency && ready.length > 0; mayYield = true) {
      if (this.#lifetime.phase !== 'open' || this.#isYielding) break;
      const nowMs = this.#cluster.nowMs();
      const turn = mayYield ? this.#share.turnIfDue(nowMs) : undefined;
      if (turn === undefined) this.#startFirst(ready.shift() as Lane<K, V>, nowMs);
      else void this.#startAfter(turn);
    }
    const wasFull = this.#isFull;
    this.#isFull = this.max === 0;
    if (!this.#isFull && (wasFull || (freed !== undefined && this.maxOf(freed) > 0))) this.#parts.wakePoll();
  }

  async #startAfter(turn: Promise<void>): Promise<void> {
    this.#isYielding = true;
    await turn;
    this.#isYielding = false;
    this.#start(undefined, true);
  }

  #startFirst(lane: Lane<K, V>, nowMs: number): void {
    const open = lane.waiting[0];
    if (open !== undefined && open.stage !== 'closed' && this.#parts.gate.admits(open.progress.state)) {
      this.#lanes.take(lane, nowMs);
      void this.#work(open, lane);
      return;
    }
    if (open !== undefined) this.#removeClosed(open.progress.state);
    this.#lanes.endTurn(lane);
  }

  #removeClosed(state: PartitionState<K, V>): void {
    this.#lanes.removeClosed(state);
    this.#parts.wakePoll();
  }

  async #work(open: OpenDelivery<K, V>, lane: Lane<K, V>): Promise<void> {
    const { state } = open.progress;
    const work = this.#partitions.get(state) as PartitionWork;
    const { signal } = work.lost;
    const stopped = work.stopped.signal;
    this.#running.add(open);
    const record = open.take('running');
    let attempts = this.#attempts.get(record);
    let pauseMs: number | undefined;
    try {
      attempts ??= { failedCount: 0, restore: this.#parts.preserve?.(record), firstError: record.error };
      // A deserializer that fails during the restoration fails the next attempt.
      if (record.error !== attempts.firstError && record.error instanceof RecordDeserializationError)
        throw record.error;
      const context = { attempt: attempts.failedCount + 1, signal };
      const result = await this.#inContext(() => callingRecord.run(open, this.#handler, record, context));
      if (result !== undefined) await this.#returnedWork(open, result, 'the handler of run', signal);
      // A handler may have returned only because its signal has aborted.
      if (!signal.aborted) open.finish();
    } catch (error) {
      const failed = { open, lane, record, attempts: attempts as Attempts<K, V>, signal, stopped };
      pauseMs = await this.#onFailure(error, failed).catch((fatal: unknown) => this.#fail(fatal, signal));
    }
    this.#running.delete(open);
    if (pauseMs === undefined || pauseMs === 0) this.#lanes.endTurn(lane, pauseMs === 0);
    else void this.#endTurnAfter(lane, pauseMs, stopped);
    this.#start(state);
    this.#notify();
  }

  #returnedWork(
    open: OpenDelivery<K, V>,
    result: unknown,
    subject: string,
    signal: AbortSignal,
  ): Promise<void> | undefined {
    return this.#inContext(() => callingRecord.run(open, returnedWork, result, subject, signal));
  }

  /** If the partition was revoked, the revocation is the reason why the handler failed. */
  #fail(error: unknown, lost: AbortSignal): undefined {
    if (lost.aborted) return;
    this.#failure ??= { error };
    this.#lifetime.close();
  }

  /** Returns the pause before the next attempt, if there is one. Throws the error that ends the run. */
  async #onFailure(error: unknown, failed: Failed<K, V>): Promise<number | undefined> {
    const { open, lane, attempts, signal, stopped } = failed;
    const { deadLetter, isTransactional } = this.#parts;
    const { attempts: attemptsMax = 1, backoffMs: firstMs } = this.#options.retry ?? {};
    if (signal.aborted || isTransactional || error instanceof ReturnedGeneratorError) throw error;
    const { topic, partition } = open.progress.state;
    const attempt = attempts.failedCount + 1;
    const isLast = attempt >= attemptsMax || error instanceof UnrecoverableError;
    const fields = { err: error, ...placeOf({ topic, partition, offset: open.offset }), attempt };
    lane.failure = describeError(error).message;
    if (error instanceof PostponeError) return this.#again(failed, Math.max(1, error.delayMs));
    if (isLast && !deadLetter) throw error;
    const verdict = this.#lifetime.onFailure(isLast);
    if (verdict === 'release') {
      this.#cluster.logger.warn(fields, 'handler failed during the shutdown; the record will be read again');
      return this.#again(failed, 0);
    }
    if (verdict === 'give-up') {
      // In KafkaJS, a handler pauses its partition and throws in order to receive the record again later.
      const mayWrite = !open.progress.state.isPaused || error instanceof UnrecoverableError;
      return mayWrite && (await this.#writeDeadLetter(error, failed)) ? undefined : this.#again(failed, 0);
    }
    attempts.failedCount++;
    this.#cluster.logger.warn(fields, 'handler failed, retrying');
    const pauseMs = firstMs === undefined ? this.#cluster.retryPauseMs(attempt) : backoffMs(attempt - 1, firstMs);
    if (!deadLetter || attemptsMax === Number.POSITIVE_INFINITY) return this.#again(failed, Math.max(1, pauseMs));
    // The record keeps its handler. In an outage, further records would otherwise use up their attempts too.
    await this.#sleep(pauseMs, stopped);
    return this.#again(failed, 0);
  }

  /** Lets the original record wait at the head of its lane, unless it was discarded or acknowledged. */
  async #again({ open, lane, record, attempts }: Failed<K, V>, pauseMs: number): Promise<number | undefined> {
    const restored = await attempts.restore?.();
    const { progress } = open;
    if (open.stage === 'closed') return undefined;
    closeDelivery(record);
    open.close();
    if (restored === undefined) {
      progress.state.repeatFrom(open);
      this.#removeClosed(progress.state);
    } else {
      this.#attempts.set(restored, attempts);
      this.#lanes.putFirst(lane, progress.deliver([restored]));
    }
    return pauseMs;
  }

  async #endTurnAfter(lane: Lane<K, V>, pauseMs: number, stopped: AbortSignal): Promise<void> {
    await this.#sleep(pauseMs, stopped);
    this.#lanes.endTurn(lane, true);
    this.#start();
  }

  #sleep(delayMs: number, stopped: AbortSignal): Promise<void> {
    const ended = AbortSignal.any([stopped, this.#lifetime.closing]);
    return sleep(this.#cluster.runtime.timers, delayMs, ended).catch(() => undefined);
  }

  /** Returns false if the run ends or the partition is revoked first. */
  async #writeDeadLetter(error: unknown, { open, record, attempts, signal, stopped }: Failed<K, V>): Promise<boolean> {
    const ended = AbortSignal.any([stopped, signal, this.#lifetime.closing]);
    const original = (await attempts.restore?.()) ?? record;
    try {
      const result = await this.#inContext(() => this.#parts.deadLetter?.(original, error, ended));
      await this.#returnedWork(open, result, 'the function deadLetter', signal);
    } catch (failure) {
      if (ended.aborted && failure === ended.reason) return false;
      throw failure;
    }
    if (signal.aborted) return false;
    closeDelivery(record);
    open.finish();
    return true;
  }

  async #until(isReached: () => boolean): Promise<void> {
    while (!isReached()) await new Promise<void>((resolve) => this.#watchers.push(resolve));
  }

  #notify(): void {
    if (this.#watchers.length > 0) for (const resolve of this.#watchers.splice(0)) resolve();
  }
}

/** An attempt whose handler has thrown. */
interface Failed<K, V> {
  readonly open: OpenDelivery<K, V>;
  readonly lane: Lane<K, V>;
  readonly record: ConsumerRecord<K, V>;
  readonly attempts: Attempts<K, V>;
  /** The signals of its `PartitionWork`, as of the start of the attempt. */
  readonly signal: AbortSignal;
  readonly stopped: AbortSignal;
}

/** A record that has a dead letter, or waits again, needs no acknowledgement. */
function closeDelivery(record: object): void {
  (ReadRecord.deliveryOf(record) as OpenDelivery<unknown, unknown>).close();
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
