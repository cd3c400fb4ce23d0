import { Client, type ConsumerRecord } from '@naru/client';
import { EventLoopShare, type Lifetime } from '@naru/client/internal';
import { sleep } from '@naru/runtime';
import type { Membership, MembershipListener, TaskAssignment } from '../assignment/member.ts';
import { type Metric, metricsOf, timings } from '../metrics/metric.ts';
import { Sensor } from '../metrics/sensor.ts';
import { orderPlan } from '../order/order-plan.ts';
import { TimeOrder } from '../order/time-order.ts';
import { type Query, type QueryResult, runQuery } from '../queries/query.ts';
import { ChangelogReader } from './changelog-reader.ts';
import { watchClock } from './clock-watch.ts';
import { Commits } from './commits.ts';
import { GlobalStores } from './global-stores.ts';
import { join } from './join-group.ts';
import { memberReport } from './member-report.ts';
import { isGroupError, isRecoverable } from './recoverable-errors.ts';
import { TaskManager } from './task-manager.ts';
import { activeTaskMetrics, restorationMetrics } from './task-metrics.ts';
import { type Problem, type ThreadContext, turnMs } from './thread-context.ts';

/** The maximum wait of a poll, because timed work is due even when no records arrive. */
const pollMs = 50;
/** How long a revoked or closing task may wait for its promises. */
const drainMs = { revoked: 2_000, closed: 5_000 };
const retryMs = 100;
/** A partition without a leader has no start position yet, and must not keep the instance from running. */
const startWaitMs = 5_000;
const leaveMs = 5_000;
const woken = Symbol('woken');

/** The main loop of a stream thread. It polls for records, lets the tasks process them, and commits, in sequence. */
export class Worker implements MembershipListener {
  readonly #context: ThreadContext;
  readonly #lifetime: Lifetime;
  readonly #client: Client;
  readonly #membership: Membership;
  readonly #globals: GlobalStores;
  readonly #tasks: TaskManager;
  readonly #order: TimeOrder;
  readonly #commits: Commits;
  readonly #share: EventLoopShare;
  readonly #processed: Sensor;
  readonly #checkClock: () => void;
  #hosts: TaskAssignment['hosts'] = new Map();
  /** Undefined if the tasks have changed since the last report. */
  #reportedState: string | undefined;
  #startsDueMs: number | undefined;
  /** True if the next poll must not block. */
  #hasWork = false;
  #wait: AbortController | undefined;
  #hasEnded = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(context: ThreadContext) {
    const { settings, runtime, logger } = context;
    const wake = (): void => this.#wake();
    const isTurnOver = (): boolean => {
      const isOver = this.#share.remainingMs <= 0;
      if (isOver) wake();
      return isOver;
    };
    const plan = orderPlan(context.topology, settings.applicationId);
    const host = {
      applicationId: settings.applicationId,
      handlers: settings,
      maxTimestampAhead: settings.maxTimestampAhead,
      mergedTopics: plan,
      lifetime: context.lifetime,
      turnIfDue: () => this.#share.turnIfDue(),
      mayRewind: !settings.isExactlyOnce,
      globalStore: (name: string) => this.#globals.state?.store(name),
      now: () => runtime.clock.wallMs(),
      wake,
      warn: (fields: object, message: string) => logger.warn(fields, message),
    };
    this.#context = context;
    this.#lifetime = context.lifetime.child();
    void this.#lifetime.expired.then(() => this.#giveUp());
    this.#share = EventLoopShare.of(runtime);
    this.#client = new Client({ ...settings.client, logger });
    this.#membership = join(context, this.#client, {
      offsetSums: () => this.#tasks.offsetSums(),
      report: () => memberReport(context, this.#tasks, this.#problems()),
      merges: plan.size > 0 && settings.maxTaskIdle >= 0,
      listener: this,
    });
    this.#membership.consumer.finishInRanges();
    const reader = new ChangelogReader(context, this.#client, { wake, onError: (error) => this.onError(error) });
    this.#globals = new GlobalStores(context, reader, host);
    this.#tasks = new TaskManager(context, reader, this.#membership.consumer, { ...host, isTurnOver });
    this.#order = new TimeOrder(context, { plan, admin: this.#client.admin(), membership: this.#membership, wake });
    this.#commits = new Commits(context, this.#client, this.#membership.consumer);
    this.#checkClock = watchClock(runtime.clock, logger);
    this.#processed = new Sensor(() => runtime.clock.monotonicMs());
  }

  /** Runs until `stop` is called, or throws a fatal error. In both cases, call `close` afterwards. */
  async run(): Promise<void> {
    const recover = (error: unknown): void => this.#recover(error);
    await this.#globals.start(this.#membership.consumer).catch((error) => this.onError(error));
    while (this.#lifetime.phase === 'open' && this.#failure === undefined) await this.#step().catch(recover);
    await this.#commitNow([...this.#tasks.active.keys()], drainMs.closed).catch(recover);
    this.#hasEnded = true;
    this.#tasks.close();
    this.#globals.close();
    if (this.#failure !== undefined && this.#lifetime.phase !== 'aborted') throw this.#failure.error;
  }

  /** Commits and stops. After the timeout, it waits neither for the commit nor for the group. */
  async stop(timeoutMs: number): Promise<void> {
    this.#lifetime.close({ abortMs: timeoutMs });
    this.#wake();
  }

  /** Leaves the group. With `stopsApplication`, it first asks the other instances to stop. */
  async close(stopsApplication: boolean): Promise<void> {
    try {
      await this.#commits.close();
      if (stopsApplication) await this.#membership.stopApplication();
    } finally {
      const { consumer } = this.#membership;
      await Promise.all([consumer.close({ timeoutMs: leaveMs }), this.#membership.close()]).finally(() =>
        this.#lifetime.end(),
      );
      await this.#client.close({ timeoutMs: 0 });
    }
  }

  /** Returns undefined if this thread cannot serve the query for the task. */
  async query(taskId: string, query: Query): Promise<QueryResult | undefined> {
    const task = this.#tasks.open.get(taskId);
    const [state, isReady] =
      taskId === 'global' ? [this.#globals.state, this.#globals.isReady] : [task?.state, task?.active !== undefined];
    if (state === undefined || !(isReady || query.stale)) return undefined;
    // Data from a changelog is committed, even before it is written to disk.
    return runQuery(state, task?.active === undefined ? { ...query, uncommitted: true } : query);
  }

  async metrics(): Promise<Metric[]> {
    const { settings, thread } = this.#context;
    const tags = { 'thread-id': `${settings.applicationId}-StreamThread-${thread}` };
    const restorations = [this.#globals, ...this.#tasks.open.values()].flatMap(({ restoration }) => restoration ?? []);
    const values = { ...timings('process', this.#processed), ...timings('commit', this.#commits.sensor) };
    return [
      ...metricsOf('stream-thread-metrics', tags, values),
      ...this.#tasks.running.flatMap((active) => activeTaskMetrics(tags, active)),
      ...restorations.flatMap((restoration) => restorationMetrics(tags, restoration)),
    ];
  }

  async onRevoked(taskIds: readonly string[]): Promise<void> {
    await this.#commitNow(taskIds, drainMs.revoked).catch((error) => this.#recover(error));
    this.#tasks.revoke(taskIds);
    this.#reportedState = undefined;
  }

  onLost(): void {
    this.#rollBack();
    this.#tasks.revoke(this.#tasks.active.keys());
    this.#reportedState = undefined;
  }

  onAssigned(assignment: TaskAssignment): void {
    this.#hosts = assignment.hosts;
    this.#order.onAssigned();
    this.#reportedState = undefined;
    try {
      this.#tasks.assign(assignment);
    } catch (error) {
      this.onError(error);
    }
    this.#wake();
  }

  onError(error: unknown): void {
    this.#failure ??= { error };
    this.#wake();
  }

  #giveUp(): void {
    const message = 'closing without a final commit: uncommitted records will be reprocessed';
    if (!this.#hasEnded) this.#context.logger.warn({}, message);
    this.#commits.abandon();
    void this.#client.close({ timeoutMs: 0 });
  }

  async #step(): Promise<void> {
    const { settings, runtime } = this.#context;
    if (!this.#globals.isReady) return sleep(runtime.timers, turnMs);
    if (!this.#commits.isReady) await this.#startCommits();
    const records = await this.#poll();
    this.#order.configure(this.#tasks.running);
    this.#tasks.add(records);
    if (!this.#commits.isReady || this.#failure !== undefined) return;
    this.#tasks.reconcile();
    this.#report();
    this.#checkClock();
    this.#globals.punctuate();
    // A rebalance can take longer than the transaction timeout.
    if (settings.isExactlyOnce && this.#membership.isRebalancing) return this.#holdTasks();
    await this.#order.prepare(this.#tasks.running);
    const count = await this.#takeTurns();
    await this.#commits.send(this.#tasks.running, count === 0 && records.length === 0);
    if (this.#membership.isRebalancing) return;
    await this.#commits.commitIfDue(this.#tasks.running);
  }

  async #startCommits(): Promise<void> {
    this.#report();
    // Without a pause, an error that recurs immediately would monopolize the thread.
    if (this.#tasks.active.size > 0) await sleep(this.#context.runtime.timers, retryMs);
    await this.#commits.start();
  }

  async #poll(): Promise<readonly ConsumerRecord[]> {
    await this.#share.turn(turnMs);
    this.#wait = this.#hasWork ? undefined : new AbortController();
    try {
      return await this.#membership.consumer.poll(this.#hasWork ? 0 : pollMs, { signal: this.#wait?.signal });
    } catch (error) {
      if (error === woken) return [];
      throw error;
    } finally {
      this.#wait = undefined;
      this.#hasWork = false;
    }
  }

  #wake(): void {
    this.#hasWork = true;
    this.#wait?.abort(woken);
  }

  async #takeTurns(): Promise<number> {
    const { clock } = this.#context.runtime;
    const startMs = clock.monotonicMs();
    const { running } = this.#tasks;
    let count = 0;
    for (const active of running) {
      if (this.#share.remainingMs <= 0) await this.#share.turn(turnMs);
      count += active.takeTurn(Math.min(this.#share.remainingMs, turnMs / running.length));
    }
    if (count === 0) return 0;
    this.#hasWork = true;
    this.#processed.record((clock.monotonicMs() - startMs) / count, count);
    return count;
  }

  #holdTasks(): void {
    for (const { inputs } of this.#tasks.running) for (const input of inputs) input.regulate();
  }

  async #commitNow(leaving: readonly string[], waitMs: number): Promise<void> {
    const { running } = this.#tasks;
    if (running.length === 0 || this.#lifetime.phase === 'aborted') return;
    const awaited = running.filter(({ id }) => leaving.includes(id));
    await this.#order.handOver(awaited, waitMs);
    if (!(await this.#commits.commitNow(running, awaited, waitMs))) this.#rollBack();
  }

  /** Rolls back to the last commit. An unrecoverable error then terminates the thread. */
  #recover(error: unknown): void {
    const { settings, logger } = this.#context;
    // With at-least-once, the next commit includes these offsets, or the next owner reprocesses their records.
    if (!settings.isExactlyOnce && isGroupError(error)) return;
    this.#rollBack();
    if (isRecoverable(error)) logger.warn({ err: error }, 'reprocessing from the last commit');
    else this.onError(error);
  }

  #rollBack(): void {
    this.#commits.abandon();
    this.#tasks.rollBack();
  }

  #report(): void {
    const { active, standby, running, open } = this.#tasks;
    for (const id of standby) if (open.get(id)?.restoration?.isCaughtUp) this.#membership.caughtUp(id);
    const isReady = this.#commits.isReady && !this.#membership.isRebalancing && running.length === active.size;
    const state = isReady && !this.#awaitsStartPositions() ? 'running' : 'rebalancing';
    const problems = this.#problems();
    const summary = [state, ...problems.map(({ reason }) => reason)].join();
    if (summary === this.#reportedState) return;
    this.#reportedState = summary;
    this.#context.onStatus({ state, active: [...active.keys()], standby: [...standby], hosts: this.#hosts, problems });
  }

  #awaitsStartPositions(): boolean {
    const nowMs = this.#context.runtime.clock.monotonicMs();
    const isMissing = this.#tasks.running.some(({ inputs }) => inputs.some(({ committed }) => committed === undefined));
    this.#startsDueMs = isMissing ? (this.#startsDueMs ?? nowMs + startWaitMs) : undefined;
    return nowMs < (this.#startsDueMs ?? nowMs);
  }

  #problems(): Problem[] {
    const stuck = this.#tasks.running.filter(({ isStuck }) => isStuck);
    const cause = 'a promise has not settled for max.poll.interval.ms';
    return [
      ...stuck.map(({ id }) => ({ taskId: id, reason: `task ${id} is stuck: ${cause}` })),
      ...this.#order.problems,
    ];
  }
}
