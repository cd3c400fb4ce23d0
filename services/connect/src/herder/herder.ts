import { RetriableError } from '@naru/client';
import { Alarm, sleep } from '@naru/runtime';
import type { Restart } from '../storage/config-state.ts';
import { statusKeys, taskId } from '../storage/status-state.ts';
import { type Assignment, Assignor, type Member } from './assignor.ts';
import { Leader } from './leader.ts';
import { LocalTasks } from './local-tasks.ts';
import type { HerderParts, Round } from './parts.ts';
import { StatusWriter } from './status-writer.ts';
import { attempt } from './waiting.ts';

const retryMs = 1_000;
/** How long a worker that shuts down tries to report that its tasks have stopped. */
const lastStatusMs = 3_000;

/** Takes part in the rebalances of the group, and runs what they assign to this worker. */
export class Herder {
  readonly parts: HerderParts;
  readonly tasks: LocalTasks;
  /** Undefined while this worker is not a member of the group. */
  round: Round | undefined;
  /** Set while this worker is the leader. */
  leader: Leader | undefined;
  isRebalancing = true;
  rebalances = 0;
  readonly #writer: StatusWriter;
  readonly #alarm: Alarm;
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  #assignor: Assignor | undefined;
  #mustRejoin = false;

  constructor(parts: HerderParts) {
    const { changes, runtime } = parts;
    this.parts = parts;
    this.#writer = new StatusWriter(parts, this.#closed.signal);
    this.tasks = new LocalTasks(parts, this.#writer);
    this.#alarm = new Alarm(runtime.clock, runtime.timers, () => {
      this.#mustRejoin = true;
      changes.notify();
    });
    changes.listen(() => this.#reconcile());
  }

  /** Resolves after the first rebalance. */
  start(): Promise<void> {
    this.#run().catch(this.parts.fail);
    return this.parts.changes.until(() => this.round !== undefined, this.#closing.signal);
  }

  /** Whether no rebalance, stop or write of a status is outstanding on this worker. */
  get isQuiet(): boolean {
    return !this.isRebalancing && !this.#needsRebalance() && !this.tasks.isStopping && this.#writer.isIdle;
  }

  restart(restart: Restart): void {
    this.leader?.restart(restart);
    this.tasks.restart(restart);
  }

  /** Stops all tasks. The worker may leave the group afterwards. */
  async close(): Promise<void> {
    const { changes, runtime } = this.parts;
    this.#closing.abort();
    this.#alarm.close();
    this.#reconcile();
    await changes.until(() => !this.tasks.isStopping, this.#closed.signal);
    await attempt(runtime.timers, lastStatusMs, (signal) => changes.until(() => this.#writer.isIdle, signal));
    this.#closed.abort();
  }

  #reconcile(): void {
    if (this.#closing.signal.aborted || this.parts.group.isLost()) this.round = undefined;
    const { round } = this;
    this.tasks.reconcile(round);
    if (round?.isLeader) {
      this.leader ??= new Leader(this.parts, this.#writer);
      this.leader.reconcile(round.configOffset);
    } else if (this.leader !== undefined) {
      this.leader.end();
      this.leader = undefined;
      this.#assignor = undefined;
    }
    if (round !== undefined) this.#writer.repair();
  }

  #needsRebalance(): boolean {
    const { group, config } = this.parts;
    const { round } = this;
    return round === undefined || this.#mustRejoin || group.isRebalancing || config.tasksVersion >= round.configOffset;
  }

  async #run(): Promise<void> {
    const { changes, logger, runtime } = this.parts;
    const { signal } = this.#closing;
    for (;;) {
      try {
        await this.#rebalance(signal);
        await changes.until(() => this.#needsRebalance(), signal);
      } catch (err) {
        if (signal.aborted) return;
        if (!(err instanceof RetriableError)) throw err;
        logger.warn({ err }, 'cannot take part in the rebalance; retrying');
        await sleep(runtime.timers, retryMs);
      }
    }
  }

  async #rebalance(signal: AbortSignal): Promise<void> {
    const { group, configLog, changes, workerId, url } = this.parts;
    this.isRebalancing = true;
    const configOffset = await configLog.catchUp();
    // Joining declares that all revoked, replaced and lost tasks have stopped. The session may end during the wait.
    for (this.#reconcile(); this.tasks.isStopping; this.#reconcile()) {
      await changes.until(() => !this.tasks.isStopping, signal);
    }
    signal.throwIfAborted();
    const existing = new Set(this.#allTasks().map(({ id }) => id));
    const tasks = this.round?.tasks.filter((id) => existing.has(id)) ?? [];
    this.#mustRejoin = false;
    const round = await group.join({ workerId, url, configOffset, tasks }, (members) => this.#assign(members));
    this.round = round;
    if (round !== undefined) {
      this.#mustRejoin ||= tasks.some((id) => !round.tasks.includes(id));
      this.#writer.generation = round.generation;
      this.isRebalancing = false;
      this.rebalances++;
    }
    this.#reconcile();
    changes.notify();
  }

  #allTasks(): { id: string; connector: string }[] {
    const { config } = this.parts;
    return [...config.connectors.keys()].flatMap((connector) =>
      config.tasksOf(connector).configs.map((_, task) => ({ id: taskId(connector, task), connector })),
    );
  }

  async #assign(members: readonly Member[]): Promise<Assignment[]> {
    const { status, statusLog, settings, runtime, url } = this.parts;
    await statusLog.catchUp();
    const tasks = this.#allTasks().map((task) => {
      const last = status.statuses.get(statusKeys.task(task.id));
      return { ...task, holder: last?.state !== 'UNASSIGNED' || last.starting ? last?.worker_id : undefined };
    });
    // A worker that is cut off begins to stop its tasks before its session expires at the coordinator.
    this.#assignor ??= new Assignor(
      Math.max(settings['scheduled.rebalance.max.delay.ms'], settings['task.shutdown.graceful.timeout.ms']),
    );
    const { shares, againAtMs } = this.#assignor.assign(members, tasks, runtime.clock.monotonicMs());
    this.#alarm.cancel();
    this.#alarm.by(againAtMs);
    const workerIds = members.map(({ workerId }) => workerId);
    const configOffset = Math.min(...members.map((member) => member.configOffset));
    return shares.map((share) => ({ leaderUrl: url, workerIds, configOffset, tasks: share }));
  }
}
