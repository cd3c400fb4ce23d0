import type { Client, Consumer } from '@naru/client';
import { sleep } from '@naru/runtime';
import { nameOf } from '../application/plan.ts';
import { Sensor } from '../metrics/sensor.ts';
import type { Stage } from '../order/time-order.ts';
import type { ActiveTask } from './active-task.ts';
import { Output } from './output.ts';
import { Purge } from './purge.ts';
import type { ThreadContext } from './thread-context.ts';

/** Exceeding one of these limits triggers an early commit. */
const uncommittedBytesMax = 64 * 1_024 * 1_024;
const outboxRecordsMax = 100_000;
/** The minimum interval at which an idle thread flushes its caches. */
const idleFlushMs = 100;
const drainPollMs = 5;

/**
 * Decides when the output of a thread's tasks is sent and committed. The order is always caches, records, offsets, and
 * finally the state on disk. A task is committed between two records, when none of its promises is pending.
 */
export class Commits {
  readonly sensor: Sensor;
  readonly #context: ThreadContext;
  readonly #client: Client;
  readonly #consumer: Consumer;
  readonly #purge: Purge;
  readonly #stages: readonly Stage[];
  /** Tasks that have used a promise. They send only when they commit, so that the transaction never waits for them. */
  readonly #asynchronous = new Set<string>();
  #output: Output;
  #status: 'new' | 'ready' | 'abandoned' = 'new';
  #committedAtMs: number;
  #flushedAtMs = 0;

  constructor(context: ThreadContext, client: Client, consumer: Consumer, stages: readonly Stage[]) {
    const { topology, settings } = context;
    const repartitionTopics = Array.from(topology.internalTopics, (one) =>
      nameOf(topology, one, settings.applicationId),
    );
    this.#context = context;
    this.#client = client;
    this.#consumer = consumer;
    this.#stages = stages;
    this.#purge = new Purge(client.admin(), new Set(repartitionTopics), () => this.#nowMs());
    this.#output = new Output(context, client);
    this.#committedAtMs = this.#nowMs();
    this.sensor = new Sensor(() => this.#nowMs());
  }

  get isReady(): boolean {
    return this.#status === 'ready';
  }

  async start(): Promise<void> {
    if (this.#status === 'abandoned') {
      await this.#output.close();
      this.#output = new Output(this.#context, this.#client);
    }
    await this.#output.start();
    this.#status = 'ready';
  }

  /** Abandons everything that was sent since the last commit. */
  abandon(): void {
    this.#status = 'abandoned';
  }

  /** Sends the records that the tasks wrote during their turns. */
  async send(tasks: readonly ActiveTask[], isIdle: boolean): Promise<void> {
    const { isExactlyOnce, cacheMaxBytes, threads } = this.#context.settings;
    const isFull = sum(tasks, ({ state }) => state.cacheBytes) > cacheMaxBytes / threads;
    const isFlushDue = isFull || (isIdle && !isExactlyOnce && this.#nowMs() - this.#flushedAtMs >= idleFlushMs);
    if (isFlushDue) this.#flushedAtMs = this.#nowMs();
    await this.#output.check();
    for (const active of tasks) {
      if (isFlushDue && active.state.cacheBytes > 0 && !active.task.flush() && isFull) active.isDraining = true;
      if (isExactlyOnce && active.task.isAsynchronous)
        for (const { id } of this.#mergedWith(active)) this.#asynchronous.add(id);
    }
    const sending = tasks.filter(({ id }) => !this.#asynchronous.has(id));
    await this.#writeOrdered(sending);
    for (const active of sending) if (active.outbox.length > 0) await this.#output.write(active);
  }

  async commitIfDue(tasks: readonly ActiveTask[]): Promise<void> {
    const { commitInterval } = this.#context.settings;
    const isLarge =
      sum(tasks, ({ state, isDraining }) => (isDraining ? 0 : state.uncommittedBytes)) > uncommittedBytesMax;
    const isDue = isLarge || this.#nowMs() - this.#committedAtMs >= commitInterval;
    for (const active of tasks) {
      const isOverfull = active.outbox.length + active.orderedOutbox.length > outboxRecordsMax;
      active.isDraining ||= isDue || active.task.running.isCommitRequested || isOverfull;
    }
    for (const { lane } of this.#stages)
      if (lane.isOrdered && lane.tasks.some(({ isDraining }) => isDraining))
        for (const active of lane.tasks) active.isDraining = true;
    try {
      if (tasks.some((active) => active.isDraining && !this.#isHeld(active))) await this.#commit(tasks, false);
    } finally {
      // Measure the interval from the end of the commit, so that slow commits still leave time for records.
      if (isDue) this.#committedAtMs = this.#nowMs();
    }
  }

  /**
   * Commits now, after waiting up to `waitMs` for the promises of the tasks that are `leaving`. Returns false if the
   * transaction has records of a task that is still busy.
   */
  async commitNow(tasks: readonly ActiveTask[], leaving: readonly ActiveTask[], waitMs: number): Promise<boolean> {
    const awaited = tasks.filter(
      (active) => this.#mergedWith(active).some((one) => leaving.includes(one)) || this.#isInTransaction(active),
    );
    const deadlineMs = this.#nowMs() + waitMs;
    while (awaited.filter(({ task }) => !task.flush()).length > 0 && this.#nowMs() < deadlineMs)
      await sleep(this.#context.runtime.timers, drainPollMs);
    return this.#commit(tasks, true);
  }

  close(): Promise<void> {
    return this.#output.close();
  }

  /** With `isUrgent`, a task does not wait for the tasks whose records are merged with its own. */
  async #commit(tasks: readonly ActiveTask[], isUrgent: boolean): Promise<boolean> {
    const startMs = this.#nowMs();
    const ready = tasks.filter(({ task }) => task.flush()).filter((active) => isUrgent || !this.#isHeld(active));
    const holding = tasks.filter((active) => !ready.includes(active) && this.#isInTransaction(active));
    for (const active of holding) active.isDraining = true;
    if (holding.length > 0) return false;
    await this.#writeOrdered(ready);
    for (const active of ready) {
      active.isDraining = false;
      active.task.running.isCommitRequested = false;
      await this.#output.write(active);
    }
    const offsets = await Promise.all(ready.map((active) => active.offsets()));
    if (offsets.flat().length > 0 || ready.some(({ hasSent }) => hasSent)) {
      await this.#output.commit(offsets.flat(), this.#consumer);
      this.sensor.record(this.#nowMs() - startMs);
    }
    for (const [index, active] of ready.entries()) active.committed(offsets[index] ?? []);
    this.#purge.committed(offsets.flat());
    return true;
  }

  /** Sends the records for ordered topics, except those that a pending promise of these tasks may precede. */
  async #writeOrdered(tasks: readonly ActiveTask[]): Promise<void> {
    for (const { lane, writes } of this.#stages) {
      const own = lane.tasks.filter((active) => tasks.includes(active));
      const unfinished = lane.isOrdered ? own.map(({ task }) => task.unfinishedTimestamp) : [];
      const delivery = writes.take(own, Math.min(...unfinished));
      if (delivery !== undefined) await this.#output.deliver(delivery);
    }
  }

  /** Returns the task and the tasks whose records are merged with its own. They are committed together. */
  #mergedWith(active: ActiveTask): readonly ActiveTask[] {
    return this.#stages.find(({ lane }) => lane.isOrdered && lane.tasks.includes(active))?.lane.tasks ?? [active];
  }

  #isHeld(active: ActiveTask): boolean {
    return this.#mergedWith(active).some(({ task }) => task.isBusy);
  }

  #isInTransaction({ hasSent }: ActiveTask): boolean {
    return hasSent && this.#context.settings.isExactlyOnce;
  }

  #nowMs(): number {
    return this.#context.runtime.clock.monotonicMs();
  }
}

function sum(tasks: readonly ActiveTask[], amount: (task: ActiveTask) => number): number {
  return tasks.reduce((total, task) => total + amount(task), 0);
}
