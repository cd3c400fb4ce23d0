import { setMaxListeners } from 'node:events';
import { type Consumer, type ConsumerRecord, clientSettings, type TopicPartition } from '@naru/client';
import type { Awaitable, TargetOffset } from '../api/connector.ts';
import { consumedValue } from '../api/consumed-value.ts';
import { RetriableError } from '../api/errors.ts';
import { type KeyedContext, type KeyedTask, keyed } from '../api/keyed-sink.ts';
import { partitionKey } from '../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../api/record.ts';
import { isOffset, resultOf } from '../plugins/call-results.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import { connectionOf } from '../worker/task-settings.ts';
import { interrupted } from './control.ts';
import { DeadLetters, Origin } from './dead-letters.ts';
import { KeyedDelivery } from './keyed-delivery.ts';
import { createPipeline, isPromise, type Pipeline, StageFailure } from './pipeline.ts';
import { endsOf, SinkCall } from './sink-call.ts';
import { confirmMembership } from './sink-claims.ts';
import { SinkPace } from './sink-pace.ts';
import { SinkRetention } from './sink-retention.ts';
import { counter, FinalError, isRetriable, sinkGroupId, type TaskScope } from './task.ts';
import { taskClock } from './task-clock.ts';
import { Tolerance } from './tolerance.ts';
import { recreatedTopic, withTopicIds } from './topics.ts';

const idleMs = 1_000;
/** A task that has stood still for this long may have been replaced. */
const stallMs = 2_000;
/** The number of calls into which the records are divided that may have caused a permanent error. */
const searchSteps = 500;
/** A pattern is matched again at this age of the metadata. The usual default would delay a new topic by minutes. */
const patternAgeMs = 10_000;
/** After this many consecutive failures of `flush`, the sink is no longer replaced. */
const replacementsMax = 3;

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
 * overlap. While a call is retried, the loop polls with all partitions paused: the member stays in its group, and holds
 * no more than the current batch. The consumer's progress records what is finished.
 */
class SinkRun {
  readonly #scope: TaskScope<SinkPlan>;
  readonly #deadLetters: DeadLetters | undefined;
  readonly #tolerance: Tolerance;
  readonly #consumer: Consumer;
  readonly #pace: SinkPace;
  readonly #retention: SinkRetention;
  /** The end of the last `put` of each partition. A position before it shows that the topic was replaced. */
  readonly #ends = new Map<string, TopicOffset>();
  #pipeline: Pipeline;
  #task!: KeyedTask;
  #taskLife = new AbortController();
  #keyed: KeyedDelivery | undefined;
  #activeAtMs = Number.POSITIVE_INFINITY;
  #hasStalled = false;
  /** The records that were polled and are not delivered yet. */
  #batch: readonly ConsumerRecord[] = [];
  /** Counts revocations, each of which ends the retries of the current call. */
  #revocations = 0;
  #isWaiting = false;
  #isPaused = false;
  /** Whether a failed `flush` may have dropped records. Nothing is committed until they are delivered again. */
  #isInDoubt = false;
  #failedFlushes = 0;
  #polledAtMs = 0;
  #commitAtMs = 0;
  #searchStepsLeft = 0;

  constructor(scope: TaskScope<SinkPlan>, pipeline: Pipeline, deadLetters: DeadLetters | undefined) {
    const { client, plan, spec, environment } = scope;
    this.#scope = scope;
    this.#deadLetters = deadLetters;
    this.#pipeline = pipeline;
    const interval = 'max.poll.interval.ms';
    this.#pace = new SinkPace(Number(plan.clients.consumer[interval] ?? clientSettings.consumer[interval].default));
    this.#tolerance = new Tolerance(scope, (delayMs) => this.#waitInGroup(delayMs));
    this.#consumer = client.consumer({
      'client.id': `connector-consumer-${spec.connector}-${spec.task}`,
      'auto.offset.reset': 'earliest',
      ...(plan.subscription instanceof RegExp && {
        'metadata.max.age.ms': environment.connection['metadata.max.age.ms'] ?? patternAgeMs,
      }),
      ...plan.clients.consumer,
      'group.id': sinkGroupId(spec.connector, plan.clients),
      'enable.auto.commit': false,
    });
    this.#consumer.finishInRanges();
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
      applyPause: () => this.#applyPause(),
    });
    this.#taskLife = new AbortController();
    const signal = AbortSignal.any([this.#scope.lifetime.aborted, this.#taskLife.signal]);
    setMaxListeners(0, signal);
    const context: KeyedContext<SinkPlan['config']> = {
      ...this.#scope.context,
      signal,
      clock: taskClock(this.#scope.environment.runtime, signal),
      host: delivery.host,
      errors: { report: (record, error) => this.#report(record, error), flush: () => this.#storeLosses() },
      requestCommit: () => {
        this.#commitAtMs = 0;
      },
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
    let hasDelivered = false;
    while (!lifetime.isClosing) {
      try {
        if (control.isPaused) this.#unread();
        const waitMs = Math.min(idleMs, this.#keyed?.pollMs ?? idleMs, this.#commitAtMs - this.#nowMs());
        if (this.#batch.length === 0) this.#batch = await this.#poll(this.#isInDoubt ? 0 : Math.max(1, waitMs));
        else if (this.#nowMs() - this.#polledAtMs > idleMs) await this.#waitInGroup(0);
        await this.#retrying(() => this.#reportResets());
        // Without a committed offset, the next start would skip the records that arrive until then.
        const starts = startsByTime ? this.#finished((one) => this.#consumer.knownCommitted(one) === undefined) : [];
        if (starts.length > 0) await this.#retrying(() => this.#keyed?.claim(starts) ?? this.#commitOffsets(starts));
        const isIdle = this.#batch.length === 0;
        if (lifetime.isClosing) return;
        if (this.#isInDoubt) await this.#redeliver();
        else if (this.#batch.length > 0) {
          await this.#deliverNext();
          if (!hasDelivered && !control.hasFailed && this.#batch.length === 0) host.onEvent('delivered');
          hasDelivered ||= this.#batch.length === 0;
        } else if (this.#task.idle !== undefined && !control.isPaused)
          await this.#retrying(() => this.#resultOf(this.#task.idle?.(), 'idle'));
        if (this.#keyed && !control.isPaused && !lifetime.isClosing)
          await this.#retrying(() => this.#keyed?.maintain());
        const isFull = (spec.counters[counter.uncommitted] as number) >= this.#pace.unflushedMax;
        if (isFull || this.#nowMs() >= this.#commitAtMs) await this.#commitPatiently();
        if (isIdle && !this.#holdsRecords && (await this.#uncommitted()).length === 0)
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

  /** A sink that keeps a copy has a warning of its own, which ends with a repair. */
  async #reportResets(): Promise<void> {
    if (this.#keyed === undefined || this.#task.copyOf === undefined) await this.#retention.report();
  }

  /** Whether delivered records are unfinished. It requires an empty `#batch`. */
  get #holdsRecords(): boolean {
    return this.#finished().some((one) => one.offset < this.#consumer.progressOf(one)!.next.offset);
  }

  /** Returns how far the assigned partitions are finished. Those without a position do not delay the others. */
  #finished(selects: (partition: TopicPartition) => boolean = () => true): TopicOffset[] {
    return this.#consumer.assignment().flatMap((one) => {
      const mark = selects(one) ? this.#consumer.progressOf(one)?.toCommit : undefined;
      return mark === undefined ? [] : { ...one, offset: mark.offset };
    });
  }

  /** Finishes the delivered records before these offsets. */
  #finish(offsets: readonly TopicOffset[]): void {
    for (const one of this.#keyed?.written(offsets) ?? offsets) this.#consumer.progressOf(one)?.finish(one.offset);
  }

  async #poll(timeoutMs: number): Promise<readonly ConsumerRecord[]> {
    const { control, host } = this.#scope;
    if (control.isPaused !== this.#isPaused) {
      this.#isPaused = control.isPaused;
      if (this.#isPaused) this.#commitAtMs = 0;
      host.onEvent(this.#isPaused ? 'paused' : 'started');
      this.#applyPause();
    }
    this.#noteActivity();
    const signal = control.changed;
    try {
      return await this.#consumer.poll(timeoutMs, { signal });
    } catch (error) {
      if (signal.aborted && error === signal.reason) return [];
      throw error;
    } finally {
      this.#polledAtMs = this.#nowMs();
    }
  }

  /** Discards the undelivered records, which the owners of their partitions read again. */
  #unread(): void {
    const first = new Map(this.#batch.toReversed().map((record) => [partitionKey(record), record]));
    for (const record of first.values()) this.#consumer.seek(record, record.offset);
    this.#batch = [];
  }

  #applyPause(): void {
    if (this.#isPaused || this.#isWaiting) this.#consumer.pause();
    else {
      this.#consumer.resume();
      this.#consumer.pause(this.#keyed?.held ?? []);
    }
  }

  #firstOf({ topic, partition }: TopicPartition): ConsumerRecord | undefined {
    return this.#batch.find((record) => record.partition === partition && record.topic === topic);
  }

  async #positionOf(partition: TopicPartition): Promise<bigint> {
    const offset = this.#firstOf(partition)?.offset ?? (await this.#consumer.position(partition));
    await this.#reportResets();
    return offset;
  }

  #moveTo({ topic, partition, offset }: TopicOffset, keepsEarlier: boolean): void {
    const next = { topic, partition, offset };
    this.#batch = this.#batch.filter(
      (one) => one.partition !== partition || one.topic !== topic || (keepsEarlier && one.offset < offset),
    );
    this.#consumer.seek(next, offset);
    const end = { ...next, offset: this.#firstOf(next)?.offset ?? offset };
    this.#finish([end]);
    // A stored offset may be beyond the end of the log, and must not count as delivered.
    if (keepsEarlier) this.#ends.set(partitionKey(end), end);
    else this.#ends.delete(partitionKey(end));
  }

  #noteActivity(): void {
    this.#hasStalled ||= this.#nowMs() - this.#activeAtMs > stallMs;
    this.#activeAtMs = this.#nowMs();
  }

  /**
   * A resumed worker still has the records that it fetched before it lost their partitions, so it asks the group first.
   * That commits the earlier records, which a sink that buffers may not have written. Returns false as `write` does.
   */
  async #put(call: SinkCall, ends: readonly TopicOffset[]): Promise<boolean> {
    const { lifetime, environment } = this.#scope;
    this.#noteActivity();
    if (this.#hasStalled && this.#task.flush === undefined) {
      const positions = ends.map((end) => ({ ...end, offset: this.#firstOf(end)!.offset }));
      await confirmMembership(this.#consumer, this.#keyed?.stamp(positions) ?? positions);
      this.#hasStalled = false;
    }
    if (lifetime.isClosing) throw interrupted;
    if (this.#keyed) return this.#keyed.write(call.records, ends);
    if (call.records.length === 0) return true;
    const watch = (): void => call.watch(() => this.#consumer.noteActive());
    const timer = environment.runtime.timers.after(this.#pace.intervalMs / 4, watch);
    try {
      await this.#resultOf(this.#task.put(call.records.slice()), 'put');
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
    const rewound = (this.#task.open || this.#keyed) && this.#batch.find((_, index) => this.#isRewound(index));
    if (rewound !== undefined) {
      // The commit ends the lineage, and the restart gives `open` the id of the new topic.
      await this.#consumer.commitSync(this.#finished((one) => partitionKey(one) === partitionKey(rewound)));
      throw new RetriableError(`the topic ${rewound.topic} was created again or truncated`);
    }
    const isSearching = this.#searchStepsLeft-- > 0;
    if (this.#task.flush !== undefined && (isSearching || this.#failedFlushes > 0)) this.#commitAtMs = 0;
    if (this.#keyed) await this.#retrying(() => this.#keyed?.claim(endsOf(this.#batch)));
    const size = isSearching
      ? (this.#scope.spec.suspects as number) / searchSteps
      : Math.min(this.#task.recordsPerPut || this.#pace.size, this.#pace.unflushedMax);
    await this.#deliver(this.#batch.slice(0, Math.max(1, Math.ceil(size) || 1)));
  }

  #isRewound(index: number): boolean {
    const [previous, record] = [this.#batch[Math.max(0, index - 1)]!, this.#batch[index]!];
    if (index > 0 && previous.partition === record.partition && previous.topic === record.topic) return false;
    return record.offset < (this.#ends.get(partitionKey(record))?.offset ?? 0n);
  }

  /** Delivers the first records of `#batch`. If one is not tolerated, those before it are delivered and committed. */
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
    for (; count < batch.length; count++) {
      const turn = context.clock.yield();
      if (turn !== undefined) await turn.then(() => this.#consumer.noteActive());
      if (lifetime.isClosing) throw interrupted;
      const raw = batch[count] as ConsumerRecord;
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
      if (attempt > 0 && !this.#keyed) await call.restore(context.clock.yield);
      return this.#put(call, ends);
    };
    if (count > 0 && !(await this.#retrying(put))) return;
    if (count > 0 && counters[counter.retries] === retries) this.#pace.notePut(count, this.#nowMs() - startMs);
    await this.#storeLosses();
    // The sink may have caught the error of `errors.report`, or of an aborted call.
    if (control.hasFailed) return;
    this.#scope.count(counter.written, call.records.length);
    for (const end of ends) this.#ends.set(partitionKey(end), end);
    for (const { topic } of ends) this.#scope.useTopic(topic);
    this.#batch = this.#batch.slice(count);
    if (this.#task.flush === undefined) {
      this.#finish(ends);
      counters[counter.uncommitted] = 0;
    }
    if (refusal === undefined) return;
    await this.#commit();
    throw refusal;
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

  async #retrying<T>(call: (attempt: number) => Awaitable<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      try {
        const result = await call(attempt);
        if (attempt > 0) this.#scope.host.onEvent('delivered');
        return result;
      } catch (error) {
        if (!isRetriable(error)) throw error;
        await this.#tolerance.backOff(error, attempt);
      }
    }
  }

  async #waitInGroup(delayMs: number): Promise<void> {
    const { control, lifetime } = this.#scope;
    const revocations = this.#revocations;
    const untilMs = this.#nowMs() + delayMs;
    const isInterrupted = (): boolean => lifetime.isClosing || this.#revocations !== revocations;
    this.#isWaiting = true;
    this.#applyPause();
    while (!isInterrupted()) {
      await this.#poll(control.isPaused ? idleMs : Math.max(0, Math.min(idleMs, untilMs - this.#nowMs())));
      if (!control.isPaused && this.#nowMs() >= untilMs) break;
    }
    this.#isWaiting = false;
    this.#applyPause();
    if (isInterrupted()) throw interrupted;
  }

  async #commitPatiently(): Promise<void> {
    try {
      await this.#commit();
    } catch (error) {
      if (!isRetriable(error)) throw error;
      await this.#tolerance.backOff(error, this.#failedFlushes++);
      // A sink that is not replaced may still have its records, and must not collect more of them during an outage.
      if (!this.#isInDoubt || this.#failedFlushes % (replacementsMax + 1) === 0)
        await this.#retrying(() => this.#commit());
    }
  }

  /**
   * It is unknown whether the sink still has the records of a failed `flush`. A new one has none, so it writes them
   * once. The replacements end, because the first `flush` of each new sink may fail.
   */
  async #redeliver(): Promise<void> {
    const { plan, log } = this.#scope;
    const partitions = this.#consumer.assignment();
    if (Number.isInteger(Math.log2(this.#failedFlushes || 1)))
      log.warn({}, 'delivering the records of a failed flush again');
    // The first unfinished record is known only with the position, which a reset may have removed.
    for (const end of this.#ends.values()) await this.#consumer.position(end);
    const unfinished = this.#finished((one) => this.#ends.has(partitionKey(one)));
    await this.#close(partitions, false);
    for (const one of unfinished) this.#consumer.seek(one, one.offset);
    this.#pipeline = await createPipeline(plan, log, this.#scope.context.warnings);
    if (this.#failedFlushes <= replacementsMax) await this.#stopTask().then(() => this.#startTask());
    this.#isInDoubt = false;
    await this.#open(partitions);
  }

  /** Finishes the records that the sink has made durable. Its offsets count only as far as it has received records. */
  async #flush(): Promise<void> {
    const { control, plan, spec, host, log } = this.#scope;
    const startMs = this.#nowMs();
    let flushed: unknown;
    try {
      flushed = (await this.#resultOf(this.#task.flush?.(), 'flush')) ?? [...this.#ends.values()];
    } catch (error) {
      const keepsRecords = plan.sink['flush.keeps.records'];
      this.#isInDoubt = keepsRecords === false;
      // Delivering the records again by default would make a sink that has kept them write duplicates.
      if (keepsRecords === undefined && this.#failedFlushes === 0 && isRetriable(error))
        log.warn({}, 'flush is repeated; if the sink has dropped its records, set flush.keeps.records=false');
      throw error;
    }
    if (this.#isInDoubt) return;
    if (this.#failedFlushes > 0) host.onEvent('delivered');
    this.#failedFlushes = 0;
    this.#pace.noteFlush(spec.counters[counter.uncommitted] as number, this.#nowMs() - startMs);
    // Each restart would write the same records again.
    if (!(Array.isArray(flushed) && flushed.every(isOffset)))
      throw new FinalError('flush must return nothing, or an array of { topic, partition, offset }; correct the sink');
    if (control.hasFailed) return;
    for (const wanted of flushed as TopicOffset[]) {
      const end = this.#ends.get(partitionKey(wanted));
      if (end === undefined) continue;
      const offset = wanted.offset < end.offset ? BigInt(wanted.offset) : end.offset;
      // The end may be that of a replaced topic.
      if (offset <= (this.#firstOf(end)?.offset ?? offset)) this.#finish([{ ...end, offset }]);
    }
  }

  async #uncommitted(): Promise<TopicOffset[]> {
    const offsets = (await this.#keyed?.committable(this.#finished())) ?? this.#finished();
    return offsets.filter((one) => one.offset !== this.#consumer.knownCommitted(one));
  }

  /** Throws the errors of the sink. A commit that the group refuses for now is repeated later. */
  async #commit(): Promise<void> {
    const { control, plan, spec, log } = this.#scope;
    this.#scheduleCommit();
    const isUnfinished = (end: TopicOffset): boolean =>
      (this.#consumer.progressOf(end)?.toCommit?.offset ?? -1n) < end.offset;
    // After a failure, it is unknown which of its records a buffering sink still has.
    const mustFlush = !control.hasFailed && [...this.#ends.values()].some(isUnfinished);
    if (mustFlush) await this.#flush();
    if (control.hasFailed && this.#task.flush !== undefined) return;
    const offsets = await this.#uncommitted();
    const isHolding = mustFlush && offsets.length === 0 && this.#task.flush !== undefined;
    spec.counters[counter.holdMs] = isHolding ? plan.sink['standstill.hold.timeout.ms'] : 0;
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
    this.#applyPause();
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
    this.#revocations++;
    this.#unread();
    try {
      if (mayCommit && !this.#isInDoubt) await this.#commit();
    } catch (err) {
      if (!isRetriable(err)) throw err;
      this.#scope.log.warn({ err }, 'the sink could not flush; the records since the last commit will be read again');
    } finally {
      for (const one of partitions) this.#ends.delete(partitionKey(one));
      this.#keyed?.close(partitions);
    }
    await this.#resultOf(this.#task.close?.(structuredClone(partitions)), 'close');
  }

  #scheduleCommit(): void {
    this.#commitAtMs = this.#nowMs() + this.#scope.environment.settings['offset.flush.interval.ms'];
  }

  #nowMs(): number {
    return this.#scope.environment.runtime.clock.monotonicMs();
  }
}
