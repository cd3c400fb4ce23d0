import { isDeepStrictEqual } from 'node:util';
import { backoffMs, sleep } from '@naru/runtime';
import { ConnectError } from '../api/errors.ts';
import type { Properties } from '../api/plugin.ts';
import { configEntries, type Restart } from '../storage/config-state.ts';
import { type Entry, NotLeaderError } from '../storage/state-log.ts';
import { statusKeys, taskId } from '../storage/status-state.ts';
import type { HerderParts } from './parts.ts';
import type { Report, StatusWriter } from './status-writer.ts';
import { unlessAborted } from './waiting.ts';

const retryMsMin = 250;
const retryMsMax = 30_000;

/** Keeps the tasks of one connector in accordance with one configuration. */
interface Job {
  readonly properties: Properties;
  readonly isStopped: boolean;
  readonly end: AbortController;
  hasTasks?: boolean;
  failure?: Report | undefined;
}

/** One term of this worker as the leader, which writes the config topic and divides all connectors into tasks. */
export class Leader {
  readonly #parts: HerderParts;
  readonly #writer: StatusWriter;
  readonly #jobs = new Map<string, Job>();
  readonly #queues = new Map<string, Promise<unknown>>();
  #configOffset = 0;
  #hasEnded = false;

  constructor(parts: HerderParts, writer: StatusWriter) {
    this.#parts = parts;
    this.#writer = writer;
  }

  /** `configOffset` is that of the current assignment. */
  reconcile(configOffset: number): void {
    const { config } = this.#parts;
    this.#configOffset = configOffset;
    for (const name of this.#jobs.keys()) if (this.#currentJob(name) === undefined) this.#drop(name);
    for (const [name, properties] of config.connectors) {
      const target = config.targetOf(name);
      let job = this.#jobs.get(name);
      if (job === undefined) {
        job = { properties, isStopped: target === 'STOPPED', end: new AbortController() };
        this.#jobs.set(name, job);
        void this.#run(name, job);
      }
      if (job.failure === undefined && !(job.hasTasks && this.isSettled(name))) continue;
      const state = target === 'STARTED' ? 'RUNNING' : target;
      this.#writer.report(statusKeys.connector(name), job.failure ?? { state });
    }
    if (config.tasksVersion < configOffset && this.#writer.isIdle) this.#deleteObsoleteStatuses();
  }

  /** Whether all members have stopped the previous tasks of the connector. */
  isSettled(name: string): boolean {
    return this.#parts.config.tasksOf(name).version < this.#configOffset;
  }

  /** Whether the first attempt to write the tasks of the current configuration has ended. */
  hasDivided(name: string): boolean {
    const job = this.#currentJob(name);
    return job?.hasTasks === true || job?.failure !== undefined;
  }

  restart({ connector, onlyFailed, task }: Restart): void {
    if (task === undefined && (!onlyFailed || this.#jobs.get(connector)?.failure)) this.#drop(connector);
  }

  /** Writes the entries that `decide` derives from the latest state. A connector has one such change at a time. */
  change(name: string, signal: AbortSignal, decide: () => Entry[] | Promise<Entry[]>): Promise<void> {
    const { configLog, group } = this.#parts;
    const done = (this.#queues.get(name) ?? Promise.resolve()).then(async () => {
      this.#checkTerm(signal);
      const write = await configLog.claim(this, group.session());
      await configLog.catchUp();
      this.#checkTerm(signal);
      const entries = await unlessAborted(Promise.resolve(decide()), signal);
      if (entries.length === 0) return;
      this.#checkTerm(signal);
      await write(entries);
      await configLog.catchUp();
    });
    const release = (): void => void (this.#queues.get(name) === last && this.#queues.delete(name));
    const last: Promise<void> = done.then(release, release);
    this.#queues.set(name, last);
    return done;
  }

  end(): void {
    this.#hasEnded = true;
    for (const name of this.#jobs.keys()) this.#drop(name);
  }

  #checkTerm(signal: AbortSignal): void {
    signal.throwIfAborted();
    if (this.#hasEnded || this.#parts.group.isLost()) throw new NotLeaderError('this worker is no longer the leader');
  }

  #currentJob(name: string): Job | undefined {
    const { config } = this.#parts;
    const job = this.#jobs.get(name);
    const isStopped = config.targetOf(name) === 'STOPPED';
    return job?.properties === config.connectors.get(name) && job?.isStopped === isStopped ? job : undefined;
  }

  #drop(name: string): void {
    this.#jobs.get(name)?.end.abort();
    this.#jobs.delete(name);
    this.#writer.release(statusKeys.connector(name));
  }

  async #run(name: string, job: Job): Promise<void> {
    const { changes, runtime, logger } = this.#parts;
    const { signal } = job.end;
    for (let retry = 0; !signal.aborted; retry++) {
      const err: Error = await this.#maintain(name, job).catch((error) => error);
      if (signal.aborted) return;
      const delayMs = backoffMs(retry, retryMsMin, retryMsMax);
      logger.error({ err, connector: name, delayMs }, 'cannot create the tasks of the connector; retrying');
      const sinceMs = job.failure?.sinceMs ?? runtime.clock.wallMs();
      job.failure = { state: 'RESTARTING', trace: err.stack ?? err.message, sinceMs };
      changes.notify();
      await sleep(runtime.timers, delayMs, signal).catch(() => {});
    }
  }

  /** Keeps watching after the first write, because a delayed write of the previous leader may replace the tasks. */
  async #maintain(name: string, job: Job): Promise<never> {
    const { worker, config, changes, settings } = this.#parts;
    const { signal } = job.end;
    const configs = job.isStopped ? [] : await worker.taskConfigs(job.properties);
    const isStored = (): boolean =>
      !config.isIncomplete(name) && isDeepStrictEqual(config.tasksOf(name).configs, configs);
    for (;;) {
      if (!isStored()) await this.change(name, signal, () => configEntries.tasks(name, configs, config.tasksOf(name)));
      if (!isStored()) throw new ConnectError('another worker has written different tasks to the config topic');
      const set = config.tasksOf(name);
      if (settings['exactly.once.source.support'] !== 'disabled' && !config.isFenced(name)) {
        // Fencing earlier would abort the last transactions of the tasks that are stopping.
        await changes.until(() => this.isSettled(name), signal);
        await this.change(name, signal, () => this.#fence(name, job.properties));
      }
      job.hasTasks = true;
      job.failure = undefined;
      changes.notify();
      await changes.until(() => config.tasksOf(name) !== set || config.isIncomplete(name), signal);
    }
  }

  async #fence(name: string, properties: Properties): Promise<Entry[]> {
    const { worker, config } = this.#parts;
    const previous = config.fencings.get(name)?.taskCount ?? 0;
    if (previous > 0) await worker.fence(properties, previous);
    const { type } = await worker.validate(properties);
    return [configEntries.fencing(name, type === 'sink' ? 0 : config.tasksOf(name).configs.length)];
  }

  #deleteObsoleteStatuses(): void {
    const { config, status } = this.#parts;
    const obsolete = new Set(status.statuses.keys());
    for (const name of config.connectors.keys()) {
      obsolete.delete(statusKeys.connector(name));
      for (const task of config.tasksOf(name).configs.keys()) obsolete.delete(statusKeys.task(taskId(name, task)));
    }
    const deleted = [...status.topics.keys()].filter((name) => !config.connectors.has(name));
    this.#writer.write([
      ...[...obsolete].map((key): Entry => [key, null]),
      ...deleted.flatMap((name) => status.topicReset(name)),
    ]);
  }
}
