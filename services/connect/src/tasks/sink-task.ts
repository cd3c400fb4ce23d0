import { setMaxListeners } from 'node:events';
import type { Consumer, ConsumerRecord, TopicPartition } from '@naru/client';
import type { Awaitable, TargetOffset } from '../api/connector.ts';
import { consumedValue } from '../api/consumed-value.ts';
import { RetriableError } from '../api/errors.ts';
import { type KeyedContext, type KeyedTask, keyed } from '../api/keyed-sink.ts';
import { partitionKey } from '../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../api/record.ts';
import { isOffset, resultOf } from '../plugins/call-results.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import { messageOf } from '../plugins/secrets.ts';
import { connectionOf } from '../worker/task-settings.ts';
import { interrupted } from './control.ts';
import { DeadLetters, Origin } from './dead-letters.ts';
import { KeyedDelivery } from './keyed-delivery.ts';
import { createPipeline, isPromise, type Pipeline, StageFailure } from './pipeline.ts';
import { endsOf, SinkCall } from './sink-call.ts';
import { confirmMembership } from './sink-claims.ts';
import { SinkPace } from './sink-pace.ts';
import { SinkProgress } from './sink-progress.ts';
import { idleMs, SinkReader } from './sink-reader.ts';
import { SinkRetention } from './sink-retention.ts';
import { counter, FinalError, isRetriable, type TaskScope } from './task.ts';
import { taskClock } from './task-clock.ts';
import { Tolerance } from './tolerance.ts';
import { recreatedTopic, withTopicIds } from './topics.ts';

/** The number of calls into which the records are divided that may have caused a permanent error. */
const searchSteps = 500;
/** Reading the clock costs as much as decoding a small record, so built-in plugins decode this much in between. */
const [untimedBytesMax, recordCostBytes] = [8_192, 128];

/** Runs a sink task until it is stopped or fails. */
export async function runSink(scope: TaskScope<SinkPlan>): Promise<void> {
  await new SinkRun(
    scope,
    await createPipeline(scope.plan, scope.log, scope.context.warnings),
    await DeadLetters.open(scope),
  ).run();
}

/**
 * One loop polls, converts, calls the sink and commits. Rebalances take place inside of a poll, so no calls of the sink
 * overlap.
 */
class SinkRun {
  readonly #scope: TaskScope<SinkPlan>;
  readonly #deadLetters: DeadLetters | undefined;
  readonly #tolerance: Tolerance;
  readonly #reader: SinkReader;
  readonly #consumer: Consumer;
  readonly #progress: SinkProgress;
  readonly #pace: SinkPace;
  readonly #retention: SinkRetention;
  #pipeline: Pipeline;
  #task!: KeyedTask;
  #taskLife = new AbortController();
  #keyed: KeyedDelivery | undefined;
  /** The error of a call that may have dropped buffered records. Nothing is committed until they arrive again. */
  #doubt: unknown;
  /** Whether the sink in doubt may hold the only copy of records that its replacement would skip as known. */
  #mustDrain = false;
  /** The number of such failures since the sink has last advanced or caught up. */
  #failures = 0;
  /** Until then, each `put` is flushed. A sink whose `put` often fails would otherwise repeat a whole interval. */
  #carefulUntilMs = 0;
  /** Whether a poll has come up empty since the last commit. */
  #wasIdle = false;
  #commitAtMs = 0;
  #searchStepsLeft = 0;

  constructor(scope: TaskScope<SinkPlan>, pipeline: Pipeline, deadLetters: DeadLetters | undefined) {
    this.#scope = scope;
    this.#deadLetters = deadLetters;
    this.#pipeline = pipeline;
    this.#reader = new SinkReader(scope, { held: () => this.#keyed?.held ?? [], onPaused: this.#requestCommit });
    this.#consumer = this.#reader.consumer;
    this.#progress = new SinkProgress(this.#consumer);
    this.#pace = new SinkPace(this.#reader.intervalMs);
    this.#tolerance = new Tolerance(scope, (delayMs) => this.#reader.wait(delayMs));
    this.#retention = new SinkRetention(this.#consumer, scope);
  }

  async run(): Promise<void> {
    const { plan, control, lifetime, host } = this.#scope;
    this.#scheduleCommit();
    await this.#startTask();
    if (this.#scope.spec.suspects && !this.#task.isRepeatable) this.#searchStepsLeft = searchSteps;
    const guarded = (work: Promise<unknown>): Promise<unknown> => work.catch((error) => control.fail(error));
    const unlessClosed = (listener: (partitions: readonly TopicPartition[]) => Promise<void>) => {
      return async (partitions: readonly TopicPartition[]) =>
        void (this.#consumer.isClosing || (await guarded(listener(partitions))));
    };
    this.#consumer.subscribe(plan.subscription, {
      onPartitionsAssigned: unlessClosed((partitions) => this.#open(partitions)),
      onPartitionsRevoked: unlessClosed((partitions) => this.#close(partitions, true)),
      onPartitionsLost: unlessClosed((partitions) => this.#close(partitions, false)),
    });
    host.onEvent('started');
    await guarded(this.#loop());
    await guarded(this.#close(this.#consumer.assignment(), true));
    lifetime.abort();
    // The group should not wait for the session to expire if the sink does not stop.
    const left = this.#consumer.close();
    await Promise.all([left, this.#stopTask()]);
  }

  async #startTask(): Promise<void> {
    const delivery = new KeyedDelivery(this.#scope, {
      consumer: this.#consumer,
      positionOf: (partition) => this.#positionOf(partition),
      moveTo: (next, keepsEarlier) => this.#moveTo(next, keepsEarlier),
      applyPause: () => this.#reader.applyPause(),
    });
    this.#taskLife = new AbortController();
    const signal = AbortSignal.any([this.#scope.lifetime.aborted, this.#taskLife.signal]);
    setMaxListeners(0, signal);
    const context: KeyedContext<SinkPlan['config']> = {
      ...this.#scope.context,
      signal,
      clock: taskClock(this.#scope.environment.runtime, signal),
      host: delivery.host,
      decode: (raws) => this.#decodeApart(raws),
      errors: { report: (record, error) => this.#report(record, error), flush: () => this.#storeLosses() },
      requestCommit: this.#requestCommit,
    };
    this.#task = await this.#scope.plan.connector.start(context);
    if (this.#task[keyed]) this.#keyed = delivery;
    // These sinks write in bulk. A small first call would only leave its records in their buffer.
    if (this.#keyed || this.#task.flush) this.#pace.size = Number.POSITIVE_INFINITY;
    await this.#keyed?.start(this.#task);
  }

  async #stopTask(): Promise<void> {
    const task = this.#task;
    // The start of its replacement can fail.
    this.#task = { put() {} };
    this.#taskLife.abort();
    try {
      await resultOf(task.stop?.(), 'stop');
    } catch (err) {
      this.#scope.log.warn({ err }, 'the task could not release its resources');
    }
  }

  async #loop(): Promise<void> {
    const { control, lifetime, host, plan, spec } = this.#scope;
    const startsByTime = (plan.clients.consumer['auto.offset.reset'] ?? 'earliest') !== 'earliest';
    const hasNoOffset = (one: TopicPartition): boolean => this.#consumer.knownCommitted(one) === undefined;
    const reader = this.#reader;
    let hasDelivered = false;
    while (!lifetime.isClosing) {
      try {
        const waitMs = Math.min(idleMs, this.#keyed?.pollMs ?? idleMs, this.#commitAtMs - this.#nowMs());
        await reader.fill(this.#doubt ? 0 : Math.max(1, waitMs));
        await this.#retrying(() => this.#reportResets());
        // Without a committed offset, the next start would skip the records that arrive until then.
        const starts = startsByTime ? this.#progress.finished(hasNoOffset) : [];
        if (starts.length > 0) await this.#retrying(() => this.#keyed?.claim(starts) ?? this.#commitOffsets(starts));
        if (lifetime.isClosing) return;
        if (this.#doubt) {
          await (this.#mustDrain ? this.#drainPatiently() : this.#redeliver());
          continue;
        }
        const isIdle = reader.batch.length === 0;
        this.#wasIdle ||= isIdle && !control.isPaused;
        if (!isIdle) {
          await this.#deliverNext();
          const isDone = reader.batch.length === 0;
          if (!hasDelivered && !control.hasFailed && isDone && this.#failures === 0) host.onEvent('delivered');
          hasDelivered ||= isDone;
        } else if (this.#task.idle !== undefined && !control.isPaused)
          await this.#retrying(() => this.#call('idle', () => this.#task.idle?.()));
        if (this.#keyed && !control.isPaused && !lifetime.isClosing)
          await this.#retrying(() => this.#keyed?.maintain());
        const isFull = (spec.counters[counter.uncommitted] as number) >= this.#pace.unflushedMax;
        if (isFull || this.#nowMs() >= this.#commitAtMs) await this.#retrying(() => this.#commit());
        if (isIdle && !this.#progress.hasUnfinished && (await this.#uncommitted()).length === 0)
          this.#scope.count(counter.idleRounds);
      } catch (error) {
        if (error !== interrupted) throw error;
        // The status still has the error of the abandoned retries.
        hasDelivered = false;
      }
    }
  }

  #resultOf(call: unknown, method: string): Promise<unknown> {
    return resultOf(call, method, this.#scope.lifetime.aborted);
  }

  /** Makes a call that may write the sink's buffer, and so may lose it if it fails. */
  async #call(method: 'put' | 'idle' | 'flush', call: () => unknown): Promise<unknown> {
    try {
      return await this.#resultOf(call(), method);
    } catch (error) {
      if (this.#task.flush === undefined || this.#task.keepsRecords || !this.#progress.hasUnconfirmed) throw error;
      this.#doubt = error;
      // A failed `put` may have buffered some of its records.
      this.#mustDrain = this.#progress.noteFailure() || method === 'put';
      if (method !== 'flush') this.#carefulUntilMs = this.#nowMs() + this.#commitIntervalMs;
      throw error;
    }
  }

  /** A sink that keeps a copy has a warning of its own, which ends with a repair. */
  async #reportResets(): Promise<void> {
    if (this.#keyed === undefined || this.#task.copyOf === undefined) await this.#retention.report();
  }

  /** Finishes the delivered records before these offsets. */
  #finish(offsets: readonly TopicOffset[]): void {
    for (const one of this.#keyed?.written(offsets) ?? offsets) this.#consumer.progressOf(one)?.finish(one.offset);
  }

  async #positionOf(partition: TopicPartition): Promise<bigint> {
    const offset = this.#reader.firstOf(partition) ?? (await this.#consumer.position(partition));
    await this.#reportResets();
    return offset;
  }

  #moveTo(next: TopicOffset, keepsEarlier: boolean): void {
    this.#reader.moveTo(next, keepsEarlier);
    const end = { topic: next.topic, partition: next.partition, offset: this.#reader.firstOf(next) ?? next.offset };
    this.#finish([end]);
    // A stored offset may be beyond the end of the log, and must not count as delivered.
    if (keepsEarlier) this.#progress.ends.set(partitionKey(end), end);
    else this.#progress.ends.delete(partitionKey(end));
  }

  /**
   * A resumed worker still has the records that it fetched before it lost their partitions, so it asks the group first.
   * That commits the earlier records, which a sink that buffers may not have written. Returns false as `write` does.
   */
  async #put(call: SinkCall, ends: readonly TopicOffset[]): Promise<boolean> {
    const { lifetime, environment } = this.#scope;
    this.#reader.noteActivity();
    if (this.#reader.hasStalled && this.#task.flush === undefined) {
      const positions = ends.map((end) => ({ ...end, offset: this.#reader.firstOf(end)! }));
      await confirmMembership(this.#consumer, this.#keyed?.stamp(positions) ?? positions);
      this.#reader.hasStalled = false;
    }
    if (lifetime.isClosing) throw interrupted;
    if (this.#keyed) return this.#keyed.write(call.records, ends);
    if (call.records.length === 0) return true;
    const watch = (): void => call.watch(() => this.#consumer.noteActive());
    const timer = environment.runtime.timers.after(this.#pace.intervalMs / 4, watch);
    try {
      await this.#call('put', () => this.#task.put(call.records.slice()));
    } finally {
      timer.cancel();
    }
    return true;
  }

  /**
   * A failed call may have written some of its records. Small calls move the offset up to the record that causes a
   * permanent error, so that further restarts do not write the others again.
   */
  async #deliverNext(): Promise<void> {
    const rewound = (this.#task.open || this.#keyed) && this.#progress.firstRewound(this.#reader.batch);
    if (rewound !== undefined) {
      // The commit ends the lineage, and the restart gives `open` the id of the new topic.
      await this.#consumer.commitSync(this.#progress.finished((one) => partitionKey(one) === partitionKey(rewound)));
      throw new RetriableError(`the topic ${rewound.topic} was created again or truncated`);
    }
    const isSearching = this.#searchStepsLeft-- > 0;
    const isCareful = isSearching || this.#failures > 0 || this.#nowMs() < this.#carefulUntilMs;
    if (this.#task.flush !== undefined && isCareful) this.#requestCommit();
    if (this.#keyed) await this.#retrying(() => this.#keyed?.claim(endsOf(this.#reader.batch)));
    const size = isSearching
      ? (this.#scope.spec.suspects as number) / searchSteps
      : Math.min(this.#task.recordsPerPut || this.#pace.size, this.#pace.unflushedMax);
    await this.#deliver(this.#reader.batch.slice(0, Math.max(1, Math.ceil(size) || 1)));
  }

  /** Delivers the first polled records. If one is not tolerated, those before it are delivered and committed. */
  async #deliver(batch: readonly ConsumerRecord[]): Promise<void> {
    const { control, lifetime, context, plan, spec } = this.#scope;
    const { counters } = spec;
    const [call, startMs, retries] = [new SinkCall(this.#pipeline), this.#nowMs(), counters[counter.retries]];
    // After a cast, the consumed text no longer tells the type of a number.
    const showsValue = Reflect.get(this.#task, consumedValue) && !plan.transforms.some(({ name }) => /Cast/.test(name));
    let origin!: Origin;
    const decode = (raw: ConsumerRecord): Awaitable<readonly SinkRecord[]> => {
      origin = new Origin(raw, this.#deadLetters !== undefined, showsValue);
      return this.#pipeline.decode(raw, origin);
    };
    let refusal: unknown;
    let count = 0;
    for (let untimedBytes = Number.POSITIVE_INFINITY; count < batch.length; count++) {
      const raw = batch[count] as ConsumerRecord;
      untimedBytes += recordCostBytes + (raw.key?.length ?? 0) + (raw.value?.length ?? 0);
      if (untimedBytes > untimedBytesMax || this.#pipeline.hasUserCode) {
        const turn = context.clock.yield();
        if (turn !== undefined) await turn.then(() => this.#consumer.noteActive());
        untimedBytes = 0;
      }
      if (lifetime.isClosing) throw interrupted;
      let result = this.#tolerance.attempt(decode, raw);
      if (isPromise(result)) result = await result;
      if (result instanceof StageFailure) {
        try {
          this.#skip(new Origin(raw, true), result);
        } catch (error) {
          refusal = error;
          break;
        }
        if (this.#keyed) await this.#keyed.noteUnread(raw);
      } else call.add(raw, origin, result);
    }
    this.#scope.count(counter.read, count);
    this.#scope.count(counter.uncommitted, count);
    const ends = endsOf(batch.slice(0, count));
    const put = async (attempt: number): Promise<boolean> => {
      if (attempt === 0) call.save();
      else if (!this.#keyed) await call.restore(context.clock.yield);
      return this.#put(call, ends);
    };
    if (count > 0 && !(await this.#retrying(put))) return;
    if (count > 0 && counters[counter.retries] === retries) this.#pace.notePut(count, this.#nowMs() - startMs);
    await this.#storeLosses();
    // The sink may have caught the error of `errors.report`, or of an aborted call.
    if (control.hasFailed) return;
    this.#scope.count(counter.written, call.records.length);
    for (const end of ends) this.#progress.ends.set(partitionKey(end), end);
    for (const { topic } of ends) this.#scope.useTopic(topic);
    this.#reader.batch = this.#reader.batch.slice(count);
    if (this.#task.flush === undefined) {
      this.#finish(ends);
      counters[counter.uncommitted] = 0;
    }
    if (refusal === undefined) return;
    await this.#commit();
    throw refusal;
  }

  /** A transform may have state, so the task's own pipeline must not see these records. */
  async #decodeApart(raws: readonly ConsumerRecord[]): Promise<SinkRecord[]> {
    const pipeline = await createPipeline(this.#scope.plan);
    const records: SinkRecord[] = [];
    for (const raw of raws) {
      try {
        records.push(...(await pipeline.decode(raw, new Origin(raw, false))));
      } catch (failure) {
        if (failure instanceof StageFailure && isRetriable(failure.error)) throw failure.error;
      }
    }
    return records;
  }

  /** Precedes every offset that may pass a skipped record or a gap. */
  async #storeLosses(): Promise<void> {
    await this.#deadLetters?.flush();
    await this.#scope.storeGaps();
  }

  #skip(origin: TopicOffset, failure: StageFailure): void {
    Origin.skipOnce(origin, (raw) => {
      this.#tolerance.skip(failure, origin);
      if (raw !== undefined) this.#deadLetters?.write(raw, failure);
    });
  }

  #report({ origin }: SinkRecord, error: unknown): void {
    const { plan, control, lifetime } = this.#scope;
    // The shutdown may have caused the failure. The abort prevents the commit, even if the sink catches its error.
    if (lifetime.onFailure(true) === 'release') lifetime.abort();
    lifetime.aborted.throwIfAborted();
    try {
      this.#skip(origin, new StageFailure({ stage: 'TASK_PUT', plugin: plan.common['connector.class'] }, error));
    } catch (refusal) {
      control.fail(refusal);
      throw refusal;
    }
  }

  /** Repeats a call after transient failures. It gives up if the sink may have dropped its records. */
  async #retrying<T>(call: (attempt: number) => Awaitable<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      try {
        const result = await call(attempt);
        if (attempt > 0) this.#scope.host.onEvent('delivered');
        return result;
      } catch (error) {
        if (!isRetriable(error)) throw error;
        if (error !== this.#doubt) await this.#tolerance.backOff(error, attempt);
        if (this.#doubt) throw interrupted;
      }
    }
  }

  /** Lets a sink in doubt write what it has kept. That confirms nothing, because it may have kept nothing. */
  async #drain(): Promise<void> {
    if (!this.#mustDrain || this.#scope.control.hasFailed) return;
    await this.#resultOf(this.#task.flush?.(), 'flush');
    this.#mustDrain = false;
  }

  /** Has no limit, because a sink that never recovers cannot be told from one whose target is still down. */
  async #drainPatiently(): Promise<void> {
    const fix = 'flush is repeated; if only a new start can help, the sink must not throw a RetriableError';
    for (let [attempt, cause] = [0, this.#doubt]; this.#mustDrain; attempt++) {
      await this.#tolerance.backOff(new RetriableError(`${messageOf(cause)}; ${fix}`, { cause }), attempt);
      await this.#drain().catch((error) => {
        if (!isRetriable(error)) throw error;
        cause = error;
      });
    }
  }

  /**
   * It is unknown whether the sink still has the records of a failed call, and whether it would skip them as known.
   * Only a new sink can therefore confirm them. It starts before the wait, in which it can connect.
   */
  async #redeliver(): Promise<void> {
    const { plan, log, context } = this.#scope;
    const cause = this.#doubt;
    const partitions = this.#consumer.assignment();
    // The first unfinished record is known only with the position, which a reset may have removed.
    for (const end of this.#progress.ends.values()) await this.#consumer.position(end);
    const unfinished = this.#progress.finished((one) => this.#progress.ends.has(partitionKey(one)));
    await this.#close(partitions, false);
    for (const one of unfinished) this.#consumer.seek(one, one.offset);
    this.#pipeline = await createPipeline(plan, log, context.warnings);
    await this.#stopTask();
    await this.#startTask();
    this.#doubt = undefined;
    this.#wasIdle = false;
    await this.#open(partitions);
    // The first flushes of every new sink may fail. Without records, they lose nothing.
    const flush = async (): Promise<unknown> => this.#resultOf(this.#task.flush?.(), 'flush');
    for (let left = this.#failures; left > 0; left >>= 1) await flush().catch(() => {});
    const fix = 'the sink was started again; if its buffer survives failures, give it keepsRecords: true';
    await this.#tolerance.backOff(new RetriableError(`${messageOf(cause)}; ${fix}`, { cause }), this.#failures++);
  }

  /** Finishes the records that the sink has made durable. Its offsets count only as far as it has received records. */
  async #flush(): Promise<void> {
    const { control, spec } = this.#scope;
    const startMs = this.#nowMs();
    const flushed = (await this.#call('flush', () => this.#task.flush?.())) ?? [...this.#progress.ends.values()];
    this.#pace.noteFlush(spec.counters[counter.uncommitted] as number, this.#nowMs() - startMs);
    // Each restart would write the same records again.
    if (!(Array.isArray(flushed) && flushed.every(isOffset)))
      throw new FinalError('flush must return nothing, or an array of { topic, partition, offset }; correct the sink');
    if (control.hasFailed) return;
    for (const wanted of flushed as TopicOffset[]) {
      const end = this.#progress.ends.get(partitionKey(wanted));
      if (end === undefined) continue;
      const offset = wanted.offset < end.offset ? BigInt(wanted.offset) : end.offset;
      // The end may be that of a replaced topic.
      if (offset <= (this.#reader.firstOf(end) ?? offset)) this.#finish([{ ...end, offset }]);
    }
  }

  async #uncommitted(): Promise<TopicOffset[]> {
    const offsets = (await this.#keyed?.committable(this.#progress.finished())) ?? this.#progress.finished();
    return offsets.filter((one) => one.offset !== this.#consumer.knownCommitted(one));
  }

  /** Throws the errors of the sink. A commit that the group refuses for now is repeated later. */
  async #commit(): Promise<void> {
    const { control, plan, spec, host, log } = this.#scope;
    this.#scheduleCommit();
    // After a failure, it is unknown which of its records a buffering sink still has.
    const mustFlush = !control.hasFailed && this.#progress.hasUnconfirmed;
    if (mustFlush) await this.#flush();
    if (control.hasFailed && this.#task.flush !== undefined) return;
    const offsets = await this.#uncommitted();
    if (mustFlush && this.#failures > 0 && (this.#wasIdle || offsets.length > 0)) {
      this.#failures = 0;
      this.#progress.forgetFailures();
      host.onEvent('delivered');
    }
    host.onWaiting(this.#progress.waiting(this.#wasIdle), plan.sink['standstill.hold.timeout.ms']);
    this.#wasIdle = false;
    if (offsets.length === 0) return this.#scope.count(counter.settled, Number(mustFlush));
    if (!control.hasFailed) spec.counters[counter.uncommitted] = 0;
    try {
      await this.#commitOffsets(offsets);
      for (const index of [counter.commits, counter.advances, counter.settled]) this.#scope.count(index);
    } catch (err) {
      if (!isRetriable(err)) throw err;
      log.warn({ err }, 'offsets were not committed; the next commit includes them');
    }
  }

  async #commitOffsets(offsets: readonly TopicOffset[]): Promise<void> {
    const timeoutMs = this.#scope.environment.settings['offset.flush.timeout.ms'];
    await this.#reportResets();
    await this.#storeLosses();
    await confirmMembership(this.#consumer, offsets, { timeoutMs });
  }

  async #open(partitions: readonly TopicPartition[]): Promise<void> {
    this.#reader.applyPause();
    const { lifetime, client, plan, environment } = this.#scope;
    if (partitions.length === 0 || lifetime.isClosing || !(this.#task.open || this.#keyed)) return;
    // The consumer's user may describe its topics, whereas the worker's user may have no access to them.
    const admin = client.admin(connectionOf({ ...environment.connection, ...plan.clients.consumer }));
    const assigned = await withTopicIds(admin, partitions).finally(() => admin.close());
    const added = new Map(assigned.map((one) => [partitionKey(one), one.topicId]));
    this.#keyed?.open(assigned);
    const stored = (await this.#resultOf(this.#task.open?.(assigned), 'open')) as TargetOffset[] | undefined;
    for (const next of stored ?? []) {
      if (!added.has(partitionKey(next))) continue;
      const topicId = added.get(partitionKey(next));
      if (next.topicId && topicId && next.topicId !== topicId) throw recreatedTopic(next);
      this.#consumer.seek(next, next.offset);
      this.#keyed?.resumeAt({ topic: next.topic, partition: next.partition, offset: BigInt(next.offset) });
    }
  }

  async #close(partitions: readonly TopicPartition[], mayCommit: boolean): Promise<void> {
    if (partitions.length === 0) return;
    this.#reader.onRevoked();
    try {
      if (mayCommit) await (this.#doubt ? this.#drain() : this.#commit());
    } catch (err) {
      if (!isRetriable(err)) throw err;
      this.#scope.log.warn({ err }, 'the sink could not flush; the records since the last commit will be read again');
    } finally {
      for (const one of partitions) this.#progress.ends.delete(partitionKey(one));
      this.#keyed?.close(partitions);
    }
    await this.#resultOf(this.#task.close?.(structuredClone(partitions)), 'close');
  }

  readonly #requestCommit = (): void => {
    this.#commitAtMs = 0;
  };

  #scheduleCommit(): void {
    this.#commitAtMs = this.#nowMs() + this.#commitIntervalMs;
  }

  get #commitIntervalMs(): number {
    return this.#scope.environment.settings['offset.flush.interval.ms'];
  }

  #nowMs(): number {
    return this.#scope.environment.runtime.clock.monotonicMs();
  }
}
