import type { Consumer, ConsumerRecord, TopicPartition } from '@naru/client';
import { clientSettings } from '@naru/client/internal';
import { partitionKey } from '../api/partition-key.ts';
import type { TopicOffset } from '../api/record.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import { interrupted } from './control.ts';
import { sinkGroupId, type TaskScope } from './task.ts';

/** The longest wait of a poll. */
export const idleMs = 1_000;
/** A task that has stood still for this long may have been replaced. */
const stallMs = 2_000;
/** A pattern is matched again at this age of the metadata. The usual default would delay a new topic by minutes. */
const patternAgeMs = 10_000;

interface ReaderHooks {
  /** Returns the partitions that stay paused while the others are read. */
  held(): readonly TopicPartition[];
  onPaused(): void;
}

/**
 * The consumer of a sink, with the records that it has polled and not delivered. While a call is retried, it polls with
 * all partitions paused: the member stays in its group, and holds no more than the current batch.
 */
export class SinkReader {
  readonly consumer: Consumer;
  /** The consumer's `max.poll.interval.ms`. */
  readonly intervalMs: number;
  /** The records that were polled and are not delivered yet. */
  batch: readonly ConsumerRecord[] = [];
  /** Whether the task has stood still since its group last confirmed it. */
  hasStalled = false;
  readonly #scope: TaskScope<SinkPlan>;
  readonly #hooks: ReaderHooks;
  #activeAtMs = Number.POSITIVE_INFINITY;
  #polledAtMs = 0;
  /** Counts revocations, each of which ends the current wait. */
  #revocations = 0;
  #isWaiting = false;
  #isPaused = false;

  constructor(scope: TaskScope<SinkPlan>, hooks: ReaderHooks) {
    const { client, plan, spec, environment } = scope;
    const interval = 'max.poll.interval.ms';
    this.#scope = scope;
    this.#hooks = hooks;
    this.intervalMs = Number(plan.clients.consumer[interval] ?? clientSettings.consumer[interval].default);
    this.consumer = client.consumer({
      'client.id': `connector-consumer-${spec.connector}-${spec.task}`,
      'auto.offset.reset': 'earliest',
      ...(plan.subscription instanceof RegExp && {
        'metadata.max.age.ms': environment.connection['metadata.max.age.ms'] ?? patternAgeMs,
      }),
      ...plan.clients.consumer,
      'group.id': sinkGroupId(spec.connector, plan.clients),
      'enable.auto.commit': false,
    });
    this.consumer.finishInRanges();
  }

  /** Fills an empty batch. While records remain, it only polls as often as the group requires. */
  async fill(timeoutMs: number): Promise<void> {
    if (this.#scope.control.isPaused) this.#unread();
    if (this.batch.length === 0) this.batch = await this.#poll(timeoutMs);
    else if (this.#nowMs() - this.#polledAtMs > idleMs) await this.wait(0);
  }

  /** Waits as a member of the group. Throws `interrupted` if the task stops or loses partitions. */
  async wait(delayMs: number): Promise<void> {
    const { control, lifetime } = this.#scope;
    const revocations = this.#revocations;
    const untilMs = this.#nowMs() + delayMs;
    const isInterrupted = (): boolean => lifetime.isClosing || this.#revocations !== revocations;
    this.#isWaiting = true;
    this.applyPause();
    while (!isInterrupted()) {
      await this.#poll(control.isPaused ? idleMs : Math.max(0, Math.min(idleMs, untilMs - this.#nowMs())));
      if (!control.isPaused && this.#nowMs() >= untilMs) break;
    }
    this.#isWaiting = false;
    this.applyPause();
    if (isInterrupted()) throw interrupted;
  }

  onRevoked(): void {
    this.#revocations++;
    this.#unread();
  }

  applyPause(): void {
    if (this.#isPaused || this.#isWaiting) this.consumer.pause();
    else {
      this.consumer.resume();
      this.consumer.pause(this.#hooks.held());
    }
  }

  /** Returns the offset of the partition's first record in the batch. */
  firstOf({ topic, partition }: TopicPartition): bigint | undefined {
    return this.batch.find((record) => record.partition === partition && record.topic === topic)?.offset;
  }

  /** Continues at the offset. The polled records before it stay in the batch only with `keepsEarlier`. */
  moveTo({ topic, partition, offset }: TopicOffset, keepsEarlier: boolean): void {
    this.batch = this.batch.filter(
      (one) => one.partition !== partition || one.topic !== topic || (keepsEarlier && one.offset < offset),
    );
    this.consumer.seek({ topic, partition }, offset);
  }

  noteActivity(): void {
    this.hasStalled ||= this.#nowMs() - this.#activeAtMs > stallMs;
    this.#activeAtMs = this.#nowMs();
  }

  /** Discards the undelivered records, which the owners of their partitions read again. */
  #unread(): void {
    const first = new Map(this.batch.toReversed().map((record) => [partitionKey(record), record]));
    for (const record of first.values()) this.consumer.seek(record, record.offset);
    this.batch = [];
  }

  async #poll(timeoutMs: number): Promise<readonly ConsumerRecord[]> {
    const { control, host } = this.#scope;
    if (control.isPaused !== this.#isPaused) {
      this.#isPaused = control.isPaused;
      if (this.#isPaused) this.#hooks.onPaused();
      host.onEvent(this.#isPaused ? 'paused' : 'started');
      this.applyPause();
    }
    this.noteActivity();
    const signal = control.changed;
    try {
      return await this.consumer.poll(timeoutMs, { signal });
    } catch (error) {
      if (signal.aborted && error === signal.reason) return [];
      throw error;
    } finally {
      this.#polledAtMs = this.#nowMs();
    }
  }

  #nowMs(): number {
    return this.#scope.environment.runtime.clock.monotonicMs();
  }
}
