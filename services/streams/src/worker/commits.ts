import { type Client, type Consumer, TransactionAbortableError } from '@naru/client';
import { EventLoopShare } from '@naru/client/internal';
import { sleep } from '@naru/runtime';
import { nameOf } from '../application/plan.ts';
import { Sensor } from '../metrics/sensor.ts';
import type { ActiveTask } from './active-task.ts';
import { Output } from './output.ts';
import { Purge } from './purge.ts';
import { type ThreadContext, turnMs } from './thread-context.ts';

/** Exceeding one of these limits triggers an early commit. */
const uncommittedBytesMax = 64 * 1_024 * 1_024;
const outboxRecordsMax = 100_000;
/** The minimum interval at which an idle thread flushes its caches. */
const idleFlushMs = 100;
const drainPollMs = 5;
/** A longer flush continues after the next poll, so that the thread stays in its group. */
const flushMsMax = 250;
/** How often an awaited task commits with at-least-once. In a backlog, it depends on a commit's duration. */
const reportMs = { min: 100, max: 5_000, perCommitMs: 20 };
/** In a backlog, the interval grows until commits take only this share of the time. */
const commitShare = 0.01;
/** How fast a commit flushes the caches. The duration of the last one does not show how full they are now. */
const flushedBytesPerMs = 20_000;
/** A partition with this lag has a backlog, rather than a fetch in progress. */
const backlogMin = 100;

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
  /** When the last commit of an awaited task began and ended. It begins with the wait for the task's promises. */
  readonly #reports = new WeakMap<ActiveTask, { readonly startMs: number; readonly endMs?: number }>();
  /** Tasks with a promise or a long flush. They send only when they commit, so no transaction waits for them. */
  readonly #asynchronous = new Set<string>();
  #output: Output;
  #status: 'new' | 'ready' | 'abandoned' = 'new';
  #committedAtMs: number;
  /** When the tasks stopped taking records for the next regular commit, and for how long they did for the last one. */
  #dueAtMs: number | undefined;
  #commitMs = 0;
  #flushedAtMs = 0;

  constructor(context: ThreadContext, client: Client, consumer: Consumer) {
    const { topology, settings } = context;
    const repartitionTopics = Array.from(topology.internalTopics, (one) =>
      nameOf(topology, one, settings.applicationId),
    );
    this.#context = context;
    this.#client = client;
    this.#consumer = consumer;
    this.#purge = new Purge(context, client.admin(), new Set(repartitionTopics));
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
      this.#output = new Output(this.#context, this.#client, this.#output.nextTimeoutMs);
    }
    await this.#output.start();
    this.#status = 'ready';
    this.#output.isAbandoned = false;
  }

  /** Abandons everything that was sent since the last commit. */
  abandon(): void {
    this.#status = 'abandoned';
    this.#output.abandon();
  }

  /** Sends the records that the tasks wrote during their turns. */
  async send(tasks: readonly ActiveTask[], isIdle: boolean): Promise<void> {
    const { isExactlyOnce, cacheMaxBytes, threads } = this.#context.settings;
    const isFull = sum(tasks, ({ state }) => state.cacheBytes) > cacheMaxBytes / threads;
    const isFlushDue = isFull || (isIdle && !isExactlyOnce && this.#nowMs() - this.#flushedAtMs >= idleFlushMs);
    if (isFlushDue) this.#flushedAtMs = this.#nowMs();
    await this.#output.check();
    for (const active of tasks) {
      const mustFlush = active.task.isFlushing || (isFlushDue && active.state.cacheBytes > 0);
      if (mustFlush && (await this.#flush([active])).length === 0 && isFull) active.isDraining = true;
      if (isExactlyOnce && (active.task.isAsynchronous || active.task.isFlushing)) this.#asynchronous.add(active.id);
    }
    const sending = tasks.filter(({ id }) => !this.#asynchronous.has(id));
    for (const active of sending) if (active.outbox.length > 0) await this.#output.write(active);
  }

  async commitIfDue(tasks: readonly ActiveTask[]): Promise<void> {
    const { isExactlyOnce } = this.#context.settings;
    const isLarge =
      sum(tasks, ({ state, isDraining }) => (isDraining ? 0 : state.uncommittedBytes)) > uncommittedBytesMax;
    const isDue = isLarge || this.#nowMs() - this.#committedAtMs >= this.#intervalMs(tasks);
    if (isDue) this.#dueAtMs ??= this.#nowMs();
    for (const active of tasks) {
      const isOverfull = active.outbox.length > outboxRecordsMax;
      active.isDraining ||= isDue || active.task.running.isCommitRequested || isOverfull;
    }
    if (!isExactlyOnce) this.#requestReports(tasks.filter(({ isAwaited }) => isAwaited));
    const ready = tasks.filter(({ isDraining, task }) => isDraining && !task.isBusy);
    // The frequent commits of awaited tasks must not flush the caches of the others.
    const isReport = !isExactlyOnce && ready.every(({ isAwaited }) => isAwaited);
    try {
      if (ready.length > 0) await this.#commit(isReport ? ready : tasks);
    } finally {
      // Measure the interval from the end of the commit, so that slow commits still leave time for records.
      if (isDue) this.#committedAtMs = this.#nowMs();
      if (this.#dueAtMs !== undefined && !tasks.some(({ isDraining }) => isDraining)) {
        this.#commitMs = this.#nowMs() - this.#dueAtMs;
        this.#dueAtMs = undefined;
      }
    }
  }

  /**
   * Commits now, after waiting up to `waitMs` for the promises of the tasks that are `leaving`. Returns false if the
   * transaction has records of a task that is still busy.
   */
  async commitNow(tasks: readonly ActiveTask[], leaving: readonly ActiveTask[], waitMs: number): Promise<boolean> {
    const awaited = tasks.filter((active) => leaving.includes(active) || this.#isInTransaction(active));
    const deadlineMs = this.#nowMs() + waitMs;
    const isOpen = async (): Promise<boolean> => (await this.#flush(awaited, Infinity)).length < awaited.length;
    while ((await isOpen()) && this.isReady && this.#nowMs() < deadlineMs) {
      await sleep(this.#context.runtime.timers, drainPollMs);
      await EventLoopShare.of(this.#context.runtime).turn(turnMs);
    }
    if (leaving.filter(({ task }) => task.isBusy && task.running.rewind()).length > 0) await isOpen();
    return this.isReady && this.#commit(tasks);
  }

  close(): Promise<void> {
    return this.#output.close();
  }

  #intervalMs(tasks: readonly ActiveTask[]): number {
    const { commitInterval, backlogCommitInterval } = this.#context.settings;
    const flushMs = sum(tasks, ({ state }) => state.cacheBytes) / flushedBytesPerMs;
    const longMs = Math.min(backlogCommitInterval, Math.max(this.#commitMs, flushMs) / commitShare);
    return longMs > commitInterval && tasks.some(hasBacklog) ? longMs : commitInterval;
  }

  /** The readers of merged topics learn the progress of these tasks from their commits. */
  #requestReports(awaited: readonly ActiveTask[]): void {
    const nowMs = this.#nowMs();
    const isDue = (active: ActiveTask): boolean => {
      const { startMs, endMs = startMs } = this.#reports.get(active) ?? { startMs: 0 };
      if (active.isDraining || nowMs - endMs < reportMs.min) return false;
      const isEarly = nowMs - endMs < Math.min(reportMs.max, (endMs - startMs) * reportMs.perCommitMs);
      return !isEarly || !hasBacklog(active);
    };
    for (const active of awaited.filter(isDue)) {
      active.isDraining = true;
      this.#reports.set(active, { startMs: nowMs });
    }
  }

  async #commit(tasks: readonly ActiveTask[]): Promise<boolean> {
    const startMs = this.#nowMs();
    const ready = await this.#flush(tasks);
    const holding = tasks.filter((active) => !ready.includes(active) && this.#isInTransaction(active));
    for (const active of holding) active.isDraining = true;
    // After the rollback, the task sends only when it commits, so the others stop waiting for its promise.
    if (holding.length > 0 && this.#output.hasExpired)
      throw new TransactionAbortableError(`the transaction has expired during a call in task ${holding[0]?.id}`);
    if (holding.length > 0) return false;
    for (const active of ready) {
      active.isDraining = false;
      active.task.running.isCommitRequested = false;
      await this.#output.write(active);
    }
    if (ready.some(({ hasSent }) => hasSent)) await this.#output.settle();
    const offsets = ready.map((active) => active.offsets());
    if (offsets.flat().length > 0 || ready.some(({ hasSent }) => hasSent)) {
      await this.#output.commit(offsets.flat(), this.#consumer);
      this.sensor.record(this.#nowMs() - startMs);
    }
    for (const [index, active] of ready.entries()) active.committed(offsets[index] ?? []);
    const endMs = this.#nowMs();
    for (const active of ready) this.#reports.set(active, { startMs, endMs, ...this.#reports.get(active) });
    this.#purge.committed(ready, offsets.flat());
    return true;
  }

  /** Flushes the caches in several turns. Returns the tasks that have finished, and wait for no promise. */
  async #flush(tasks: readonly ActiveTask[], limitMs = flushMsMax): Promise<ActiveTask[]> {
    const deadlineMs = this.#nowMs() + limitMs;
    const flushed: ActiveTask[] = [];
    for (const active of tasks) {
      do {
        if (active.task.isFlushing) await EventLoopShare.of(this.#context.runtime).turn(turnMs);
        if (active.task.flush()) flushed.push(active);
      } while (active.task.isFlushing && this.isReady && this.#nowMs() < deadlineMs);
    }
    return flushed;
  }

  #isInTransaction({ hasSent }: ActiveTask): boolean {
    return hasSent && this.#context.settings.isExactlyOnce;
  }

  #nowMs(): number {
    return this.#context.runtime.clock.monotonicMs();
  }
}

function hasBacklog({ inputs }: ActiveTask): boolean {
  return inputs.some(({ lag = 0 }) => lag >= backlogMin);
}

function sum(tasks: readonly ActiveTask[], amount: (task: ActiveTask) => number): number {
  return tasks.reduce((total, task) => total + amount(task), 0);
}
