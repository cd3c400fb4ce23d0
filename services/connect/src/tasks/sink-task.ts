import {
  CommitFailedError,
  type Consumer,
  type ConsumerRecord,
  RebalanceInProgressError,
  type TopicPartition,
} from '@naru/client';
import type { Awaitable } from '../api/connector.ts';
import { RetriableError } from '../api/errors.ts';
import { type KeyedContext, type KeyedTask, keyed } from '../api/keyed-sink.ts';
import { partitionKey } from '../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../api/record.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import { connectionOf } from '../worker/task-settings.ts';
import { interrupted } from './control.ts';
import { DeadLetters, Origin } from './dead-letters.ts';
import { KeyedDelivery } from './keyed-delivery.ts';
import { createPipeline, isPromise, type Pipeline, StageFailure } from './pipeline.ts';
import { confirmMembership } from './sink-claims.ts';
import { endsOf, SinkOffsets } from './sink-offsets.ts';
import { counter, isRetriable, sinkGroupId, type TaskScope } from './task.ts';
import { Tolerance } from './tolerance.ts';
import { recreatedTopic, withTopicIds } from './topics.ts';

const idleMs = 1_000;
/** A task that has stood still for this long may have been replaced. */
const stallMs = 2_000;
/** The number of calls into which the records are divided that may have caused a permanent error. */
const searchSteps = 500;
/** A pattern is matched again at this age of the metadata. The usual default would delay a new topic by minutes. */
const patternAgeMs = 10_000;

/** Runs a sink task until it is stopped or fails. */
export async function runSink(scope: TaskScope<SinkPlan>): Promise<void> {
  await new SinkRun(scope, await createPipeline(scope.plan, scope.log), await DeadLetters.open(scope)).run();
}

/**
 * One loop polls, converts, calls the sink and commits. Rebalances take place inside of a poll, so no calls of the sink
 * overlap. While a call is retried, the loop polls with all partitions paused: the member stays in its group, and holds
 * no more than the current batch.
 */
class SinkRun {
  readonly #scope: TaskScope<SinkPlan>;
  readonly #deadLetters: DeadLetters | undefined;
  readonly #decode: (raw: ConsumerRecord) => Awaitable<readonly SinkRecord[]>;
  readonly #tolerance: Tolerance;
  readonly #consumer: Consumer;
  readonly #offsets = new SinkOffsets();
  #task!: KeyedTask;
  #keyed: KeyedDelivery | undefined;
  #activeAtMs = Number.POSITIVE_INFINITY;
  #hasStalled = false;
  /** The records that were polled and are not delivered yet. */
  #batch: readonly ConsumerRecord[] = [];
  /** Counts revocations, each of which ends the retries of the current call. */
  #revocations = 0;
  #isWaiting = false;
  #isPaused = false;
  #isClosed = false;
  #commitAtMs = 0;
  #searchStepsLeft = 0;

  constructor(scope: TaskScope<SinkPlan>, pipeline: Pipeline, deadLetters: DeadLetters | undefined) {
    const { client, plan, spec, environment } = scope;
    this.#scope = scope;
    this.#deadLetters = deadLetters;
    this.#decode = (raw) => pipeline.decode(raw, new Origin(raw, deadLetters !== undefined));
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
  }

  async run(): Promise<void> {
    const { plan, control, host } = this.#scope;
    this.#scheduleCommit();
    await this.#startTask();
    if (this.#scope.spec.suspects && !this.#task.isRepeatable) this.#searchStepsLeft = searchSteps;
    const guarded = (work: Promise<unknown>): Promise<unknown> => work.catch((error) => control.fail(error));
    const unlessClosed = (listener: (partitions: readonly TopicPartition[]) => Promise<void>) => {
      return async (partitions: readonly TopicPartition[]) =>
        void (this.#isClosed || (await guarded(listener(partitions))));
    };
    this.#consumer.subscribe(plan.subscription, {
      onPartitionsAssigned: unlessClosed((partitions) => this.#open(partitions)),
      onPartitionsRevoked: unlessClosed((partitions) => this.#close(partitions, true)),
      onPartitionsLost: unlessClosed((partitions) => this.#close(partitions, false)),
    });
    host.onEvent('started');
    await guarded(this.#loop());
    this.#isClosed = true;
    await guarded(this.#close(this.#consumer.assignment(), true));
    control.abort();
    // The group should not wait for the session to expire if the sink does not stop.
    const left = this.#consumer.close();
    await Promise.all([left, this.#stopTask()]);
  }

  async #startTask(): Promise<void> {
    const delivery = new KeyedDelivery(this.#scope, {
      consumer: this.#consumer,
      positionOf: async (partition) => this.#firstOf(partition)?.offset ?? this.#consumer.position(partition),
      moveTo: (next, keepsEarlier) => this.#moveTo(next, keepsEarlier),
      pass: (positions) => this.#offsets.advance(positions),
      applyPause: () => this.#applyPause(),
    });
    const context: KeyedContext<SinkPlan['config']> = {
      ...this.#scope.context,
      host: delivery.host,
      errors: { report: (record, error) => this.#report(record, error), flush: async () => this.#deadLetters?.flush() },
      requestCommit: () => {
        this.#commitAtMs = 0;
      },
    };
    this.#task = await this.#scope.plan.connector.start(context);
    if (this.#task[keyed]) this.#keyed = delivery;
    await this.#keyed?.start(this.#task);
  }

  async #stopTask(): Promise<void> {
    try {
      await this.#task.stop?.();
    } catch (err) {
      this.#scope.log.warn({ err }, 'the task could not release its resources');
    }
  }

  async #loop(): Promise<void> {
    const { control, host } = this.#scope;
    let hasDelivered = false;
    while (!control.isStopping) {
      try {
        const waitMs = Math.min(idleMs, this.#keyed?.pollMs ?? idleMs, this.#commitAtMs - this.#nowMs());
        this.#batch = await this.#poll(Math.max(1, waitMs));
        if (control.isStopping) return;
        if (this.#batch.length > 0) {
          await this.#deliverBatch();
          if (!hasDelivered && !control.hasFailed) host.onEvent('delivered');
          hasDelivered = true;
        } else if (this.#task.idle !== undefined && !control.isPaused) await this.#retrying(() => this.#task.idle?.());
        if (this.#keyed && !control.isPaused && !control.isStopping)
          await this.#retrying(() => this.#keyed?.maintain());
        if (this.#nowMs() >= this.#commitAtMs) await this.#retrying(() => this.#commit());
      } catch (error) {
        if (error !== interrupted) throw error;
        // The status still has the error of the abandoned retries.
        hasDelivered = false;
      }
    }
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
    }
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

  #moveTo({ topic, partition, offset }: TopicOffset, keepsEarlier: boolean): void {
    const next = { topic, partition, offset };
    this.#batch = this.#batch.filter(
      (one) => one.partition !== partition || one.topic !== topic || (keepsEarlier && one.offset < offset),
    );
    this.#consumer.seek(next, offset);
    this.#offsets.forget([next]);
    this.#offsets.set({ ...next, offset: this.#firstOf(next)?.offset ?? offset });
  }

  #noteActivity(): void {
    this.#hasStalled ||= this.#nowMs() - this.#activeAtMs > stallMs;
    this.#activeAtMs = this.#nowMs();
  }

  /**
   * A resumed worker still has the records that it fetched before it lost their partitions, so it asks the group first.
   * That commits the earlier records, which a sink that buffers may not have written. Returns false as `write` does.
   */
  async #put(records: readonly SinkRecord[], ends: readonly TopicOffset[]): Promise<boolean> {
    this.#noteActivity();
    if (this.#hasStalled && this.#task.flush === undefined) {
      const positions = ends.map((end) => ({ ...end, offset: this.#firstOf(end)!.offset }));
      await confirmMembership(this.#consumer, this.#keyed?.stamp(positions) ?? positions);
      this.#hasStalled = false;
    }
    if (this.#keyed) return this.#keyed.write(records, ends);
    if (records.length > 0) await this.#task.put(records);
    return true;
  }

  /**
   * A failed call may have written some of its records. Small calls move the offset up to the record that causes a
   * permanent error, so that further restarts do not write the others again.
   */
  async #deliverBatch(): Promise<void> {
    const { control, spec } = this.#scope;
    const rewound = (this.#task.open || this.#keyed) && this.#offsets.firstRewound(this.#batch);
    if (rewound !== undefined) {
      // The restart gives `open` the id of the new topic.
      this.#offsets.forget([rewound]);
      await this.#consumer.commitSync([{ topic: rewound.topic, partition: rewound.partition, offset: rewound.offset }]);
      throw new RetriableError(`the topic ${rewound.topic} was created again or truncated`);
    }
    while (this.#searchStepsLeft > 0 && this.#batch.length > 0 && !control.isStopping) {
      this.#searchStepsLeft--;
      await this.#deliver(this.#batch.slice(0, Math.ceil((spec.suspects as number) / searchSteps)));
      if (this.#task.flush !== undefined) await this.#retrying(() => this.#commit());
    }
    while (this.#batch.length > 0 && !control.isStopping) {
      if (this.#keyed) await this.#retrying(() => this.#keyed?.claim(endsOf(this.#batch)));
      await this.#deliver(this.#batch);
    }
  }

  /** Delivers the first records of `#batch`. If one is not tolerated, those before it are delivered and committed. */
  async #deliver(batch: readonly ConsumerRecord[]): Promise<void> {
    const { counters } = this.#scope.spec;
    const records: SinkRecord[] = [];
    let refusal: unknown;
    let count = 0;
    for (; count < batch.length; count++) {
      const turn = this.#scope.context.clock.yield();
      if (turn !== undefined) await turn;
      const raw = batch[count] as ConsumerRecord;
      let result = this.#tolerance.attempt(this.#decode, raw);
      if (isPromise(result)) result = await result;
      if (result instanceof StageFailure) {
        try {
          this.#skip(new Origin(raw, true), result);
        } catch (error) {
          refusal = error;
          break;
        }
        if (this.#keyed) await this.#keyed.noteUnread(raw);
      } else for (const record of result) records.push(record);
    }
    this.#scope.count(counter.read, count);
    this.#scope.count(counter.uncommitted, count);
    const ends = endsOf(batch.slice(0, count));
    if (count > 0 && !(await this.#retrying(() => this.#put(records, ends)))) return;
    await this.#deadLetters?.flush();
    // The sink may have caught the error of `errors.report`, or of an aborted call.
    if (this.#scope.control.hasFailed) return;
    this.#scope.count(counter.written, records.length);
    this.#offsets.advance(ends);
    for (const { topic } of ends) this.#scope.useTopic(topic);
    this.#batch = this.#batch.slice(batch.length);
    if (this.#task.flush === undefined) counters[counter.uncommitted] = 0;
    if (refusal === undefined) return;
    await this.#commit();
    throw refusal;
  }

  #skip(origin: TopicOffset, failure: StageFailure): void {
    Origin.skipOnce(origin, (raw) => {
      this.#tolerance.skip(failure, origin);
      if (raw !== undefined) this.#deadLetters?.write(raw, failure);
    });
  }

  #report({ origin }: SinkRecord, error: unknown): void {
    const { plan, control } = this.#scope;
    // An aborted call says nothing about the record.
    control.signal.throwIfAborted();
    try {
      this.#skip(origin, new StageFailure({ stage: 'TASK_PUT', plugin: plan.common['connector.class'] }, error));
    } catch (refusal) {
      control.fail(refusal);
      throw refusal;
    }
  }

  async #retrying<T>(call: () => Awaitable<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      try {
        const result = await call();
        if (attempt > 0) this.#scope.host.onEvent('delivered');
        return result;
      } catch (error) {
        if (!isRetriable(error)) throw error;
        await this.#tolerance.backOff(error, attempt);
      }
    }
  }

  async #waitInGroup(delayMs: number): Promise<void> {
    const { control } = this.#scope;
    const revocations = this.#revocations;
    const untilMs = this.#nowMs() + delayMs;
    const isInterrupted = (): boolean => control.isStopping || this.#revocations !== revocations;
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

  /** Throws the errors of the sink. A commit that the group refuses for now is repeated later. */
  async #commit(): Promise<void> {
    const { control, environment, log } = this.#scope;
    this.#scheduleCommit();
    if (this.#offsets.isCommitted) return;
    // After a failure, it is unknown which of its records a buffering sink still has.
    const mayFlush = (): boolean => !control.hasFailed || this.#task.flush === undefined;
    if (!mayFlush()) return;
    const flushed = this.#offsets.toCommit((await this.#task.flush?.()) ?? undefined);
    const offsets = this.#keyed?.stamp(flushed) ?? flushed;
    await this.#deadLetters?.flush();
    if (offsets.length === 0 || !mayFlush()) return;
    try {
      await this.#consumer.commitSync(offsets, { timeoutMs: environment.settings['offset.flush.timeout.ms'] });
      this.#offsets.onCommitted(offsets);
      this.#scope.count(counter.commits);
      this.#scope.count(counter.advances);
      if (!control.hasFailed) this.#scope.spec.counters[counter.uncommitted] = 0;
    } catch (err) {
      if (!(isRetriable(err) || err instanceof CommitFailedError || err instanceof RebalanceInProgressError)) throw err;
      log.warn({ err }, 'offsets were not committed; the next commit includes them');
    }
  }

  async #open(partitions: readonly TopicPartition[]): Promise<void> {
    this.#applyPause();
    const { control, client, plan, environment } = this.#scope;
    if (partitions.length === 0 || control.isStopping || !(this.#task.open || this.#keyed)) return;
    // The consumer's user may describe its topics, whereas the worker's user may have no access to them.
    const admin = client.admin(connectionOf({ ...environment.connection, ...plan.clients.consumer }));
    const assigned = await withTopicIds(admin, partitions).finally(() => admin.close());
    const added = new Map(assigned.map((one) => [partitionKey(one), one.topicId]));
    this.#keyed?.open(assigned);
    for (const next of (await this.#task.open?.(assigned)) ?? []) {
      if (!added.has(partitionKey(next))) continue;
      const topicId = added.get(partitionKey(next));
      if (next.topicId && topicId && next.topicId !== topicId) throw recreatedTopic(next);
      this.#consumer.seek(next, next.offset);
      const stored = { topic: next.topic, partition: next.partition, offset: BigInt(next.offset) };
      this.#offsets.set(stored);
      this.#keyed?.resumeAt(stored);
    }
  }

  async #close(partitions: readonly TopicPartition[], mayCommit: boolean): Promise<void> {
    if (partitions.length === 0) return;
    this.#revocations++;
    // The undelivered batch is discarded as a whole, and the owners of its partitions read its records again.
    const first = new Map(this.#batch.toReversed().map((record) => [partitionKey(record), record]));
    for (const record of first.values()) this.#consumer.seek(record, record.offset);
    this.#batch = [];
    try {
      if (mayCommit) await this.#commit();
    } catch (err) {
      if (!isRetriable(err)) throw err;
      this.#scope.log.warn({ err }, 'the sink could not flush; the records since the last commit will be read again');
    } finally {
      this.#offsets.forget(partitions);
      this.#keyed?.close(partitions);
    }
    await this.#task.close?.(partitions);
  }

  #scheduleCommit(): void {
    this.#commitAtMs = this.#nowMs() + this.#scope.environment.settings['offset.flush.interval.ms'];
  }

  #nowMs(): number {
    return this.#scope.environment.runtime.clock.monotonicMs();
  }
}
