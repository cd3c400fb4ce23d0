import { errorCodes } from '@naru/kafka-protocol';
import type { shares } from '@naru/rpc';
import { Alarm, formatMs, randomUuid } from '@naru/runtime';
import { captureContext } from '../async-context.ts';
import type { CloseOptions } from '../closing.ts';
import type { WorkerConfig } from '../config.ts';
import { closeTimeoutMs } from '../consumer/consumer-lifecycle.ts';
import { until } from '../consumer/groups/processed-commits.ts';
import { callingHandlerMs } from '../consumer/record-runner.ts';
import type { ConsumerRecord } from '../consumer-record.ts';
import { channels } from '../diagnostics/channels.ts';
import {
  AuthorizationError,
  ConfigError,
  IllegalStateError,
  type KafkaError,
  UnsupportedVersionError,
} from '../errors.ts';
import type { ReturnedGeneratorError } from '../rules/returned-work.ts';
import { checkOptions } from '../usage.ts';
import { DeliveryLimit } from './delivery-limit.ts';
import { GroupSettings, uncommittedError } from './group-settings.ts';
import type { Job } from './job.ts';
import { JobQueue } from './job-queue.ts';
import { JobRunner, type JobRunnerParts } from './job-runner.ts';
import { Leaders } from './leaders.ts';
import { OutageDetector } from './outage-detector.ts';
import { RateLimit } from './rate-limit.ts';
import { RunningKeys } from './running-keys.ts';
import { ShareMembership } from './share-membership.ts';
import { StallLimit } from './stall-limit.ts';
import { SupersededJobs } from './superseded-jobs.ts';
import { copyOfOptions, type JobOutcome } from './worker-options.ts';

/** The state of a worker, for health checks. */
export interface WorkerHealth {
  readonly status: 'joining' | 'stable' | 'closing' | 'closed' | 'failed';
  readonly memberId: string;
  readonly assignedPartitions: number;
  readonly runningJobs: number;
  /** Present with `skipSuperseded`: the number of jobs that the worker has skipped. */
  readonly skippedJobs?: number;
  /** Present while the worker is paused by `pause()` or by `pauseOnOutage`. */
  readonly pausedBy?: 'application' | 'outage';
  /** Describes a problem that the worker is retrying. */
  readonly reason: string | undefined;
  /** The error that has ended the worker. It is a `TypeError` if a function has returned a generator. */
  readonly error: KafkaError | undefined;
}

interface WorkerParts<K, V>
  extends Omit<JobRunnerParts<K, V>, 'outages' | 'deliveryLimit' | 'requeue' | 'keys' | 'stop'> {
  readonly config: WorkerConfig;
  /** The producers of dead letters. */
  readonly producers: readonly { close(options: CloseOptions): Promise<void> }[];
}

/** The interval at which locks and open requests are checked. */
const tickMs = 250;
/** A check that is this late shows that the process was not running. */
const stallMsMin = 1_000;
/**
 * Beyond its time limit, `close` waits until a broker has been silent for as long as that limit, within this range. A
 * job that is not returned would count as if it had crashed its worker.
 */
const closeGrace = { minMs: 250, maxMs: 1_000 } as const;
/** The longest wait for the coordinator to confirm that the worker has left. */
const leaveMsMax = 5_000;

/**
 * Runs the records of topics as jobs, which it shares with the other members of a share group. Each job runs at least
 * once, and without `orderBy` jobs run in any order.
 */
export class Worker<K = Buffer, V = Buffer> {
  /**
   * Resolves when the worker has closed. Rejects with an error that has ended the worker, such as `AuthorizationError`
   * or `UnsupportedVersionError`. The errors of jobs do not end the worker.
   */
  readonly done: Promise<void>;
  readonly #parts: WorkerParts<K, V>;
  readonly #name: { readonly clientId: string; readonly groupId: string; readonly memberId: string };
  readonly #membership: ShareMembership;
  readonly #runner: JobRunner<K, V>;
  readonly #queue: JobQueue;
  readonly #leaders: Leaders;
  readonly #stallLimit: StallLimit;
  readonly #alarm: Alarm;
  readonly #closed: Promise<void>;
  readonly #counters = { accepted: 0, released: 0, rejected: 0, unconfirmed: 0 };
  /** The reasons of the locks that were lost since the last check. */
  readonly #losses: KafkaError[] = [];
  readonly #inContext = captureContext();
  #lockDurationMs = Number.POSITIVE_INFINITY;
  #tickedMs: number;
  #isAwake = false;
  #closeByMs = Number.POSITIVE_INFINITY;
  /** When the close began, or a leader has last confirmed an outcome. */
  #confirmedMs = 0;
  #graceMs: number = closeGrace.maxMs;
  /** Ends the steps of the close that follow the last job. */
  #leaveLimit: Alarm | undefined;
  #abortedMs: number | undefined;
  #error: KafkaError | undefined;
  #onDrained: (() => void) | undefined;

  /** @internal Created by `Client.worker`. */
  constructor(given: WorkerParts<K, V>) {
    const parts = { ...given, options: copyOfOptions(given.options) };
    const { cluster, config, options } = parts;
    const { topics, concurrency = 1, pauseOnOutage, signal } = options;
    const wake = (): void => this.#wake();
    const settings = options.checkGroupSettings === false ? undefined : new GroupSettings(cluster, config);
    const limit = new DeliveryLimit(cluster, config['group.id'], options.retry?.attempts);
    const deliveryLimit = (): number => limit.value;
    const isKafka = (): boolean => cluster.connections.protocol === 'kafka';
    const outages = pauseOnOutage
      ? new OutageDetector(cluster, pauseOnOutage === true ? {} : pauseOnOutage)
      : undefined;
    const memberId = randomUuid(cluster.runtime.random);
    this.#parts = parts;
    this.#name = { clientId: config['client.id'], groupId: config['group.id'], memberId };
    this.#tickedMs = cluster.nowMs();
    this.#alarm = new Alarm(cluster.runtime.clock, cluster.runtime.timers, wake);
    this.#stallLimit = new StallLimit(concurrency);
    const common = { cluster, lifetime: parts.lifetime, outages, deliveryLimit, keys: new RunningKeys(cluster) };
    this.#runner = new JobRunner({
      ...parts,
      ...common,
      requeue: (job) => this.#queue.add([job], false),
      stop: (error) => this.#fail(error),
    });
    this.#queue = new JobQueue({
      ...common,
      stallLimit: this.#stallLimit,
      rateLimit: options.rateLimit && new RateLimit(options.rateLimit),
      superseded: options.skipSuperseded ? new SupersededJobs(cluster.runtime.clock) : undefined,
      wake,
      run: (job, isAlone) => this.#runner.run(job, isAlone),
    });
    this.#leaders = new Leaders({
      cluster,
      config,
      wake,
      start: this.#sessionStart(),
      prepare: (brokerId) => (isKafka() ? settings?.secureAt(brokerId) : undefined),
      onSettings: (applied) => {
        // Such a leader would ignore `orderBy`.
        if (!isKafka() && (applied.revision ?? 0) < 2)
          this.#fail(
            new UnsupportedVersionError('the broker is too old for this worker: upgrade it to 0.9.0 or later'),
          );
        this.#lockDurationMs = applied.lockDurationMs || this.#lockDurationMs;
        if (config.insistsOnCommitted && !isKafka() && !applied.readCommitted) this.#fail(uncommittedError(config));
      },
      onJobs: (jobs, isStale) => this.#queue.add(jobs, isStale),
      onEnded: (job, outcome, error) => this.#onEnded(job, outcome, error),
      onError: (error) => this.#onError(error),
    });
    const subscribedTopics = [...new Set(topics)];
    this.#membership = new ShareMembership(cluster, { ...this.#name, rackId: config['client.rack'], subscribedTopics });
    this.#membership
      .run(async ({ deliveryCountLimit, hasAssignment }, coordinatorId) => {
        await limit.onHeartbeat(deliveryCountLimit, coordinatorId);
        if (hasAssignment || !this.#leaders.covers(this.#membership.assignment)) this.#route();
      })
      .catch((error) => this.#fail(error));
    for (const topic of topics) cluster.metadata.track(topic);
    cluster.metadata.onRefresh(() => deliveryLimit() > 0 && this.#route());
    cluster.metadata.requestRefresh();
    this.#closed = this.#closeWhenDrained();
    this.done = this.#closed.then(() => this.#error && Promise.reject(this.#error));
    signal?.addEventListener('abort', () => this.#beginClose(), { signal: cluster.closing });
    if (signal?.aborted) this.#beginClose();
    this.#runner.refuseGenerators();
  }

  /** The number of attempts with each outcome. */
  get counters(): Readonly<Record<JobOutcome, number>> {
    return this.#counters;
  }

  /** Returns the state of the worker, without a request. */
  health(): WorkerHealth {
    const { isClosed, problems } = this.#parts.cluster;
    const { epoch, assignment } = this.#membership;
    const { isPaused, isProbing } = this.#queue;
    let status: WorkerHealth['status'] = epoch > 0 ? 'stable' : 'joining';
    if (this.#isClosing) status = isClosed ? 'closed' : 'closing';
    return {
      status: this.#error === undefined ? status : 'failed',
      memberId: this.#name.memberId,
      assignedPartitions: isClosed ? 0 : assignment.reduce((sum, { partitions }) => sum + partitions.length, 0),
      runningJobs: this.#queue.runningCount,
      ...(this.#parts.options.skipSuperseded ? { skippedJobs: this.#queue.skippedCount } : {}),
      ...(isPaused || isProbing ? { pausedBy: isPaused ? 'application' : 'outage' } : {}),
      reason: problems.reason,
      error: this.#error,
    };
  }

  /** Starts no further jobs until `resume`. Running jobs continue, and the worker remains in its group. */
  pause(): void {
    this.#queue.isPaused = true;
    this.#wake();
  }

  /** Reverses `pause`. It does not end the pause of `pauseOnOutage`, which lasts until a job succeeds. */
  resume(): void {
    this.#queue.isPaused = false;
    this.#wake();
  }

  /**
   * Acquires no further records, waits until the running jobs have finished and their acknowledgements are confirmed,
   * and leaves the group. After `timeoutMs` (default: 30 s), the remaining jobs are aborted and returned to the group.
   * A later call can shorten that time.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions('close', options);
    const { cluster } = this.#parts;
    this.#beginClose(options.timeoutMs);
    // A handler that awaits this call would wait for itself.
    if (this.#runner.isInHandler) await until(cluster, this.#closed, cluster.nowMs() + callingHandlerMs);
    if (!this.#runner.isInHandler) await this.#closed;
  }

  /** @internal Whether the caller is one of the running handlers. */
  get isInHandler(): boolean {
    return this.#runner.isInHandler;
  }

  /** Same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #sessionStart(): shares.ShareSessionStart {
    const { config, options, deadLetter } = this.#parts;
    const readCommitted = config['isolation.level'] === 'read_committed';
    return {
      ...this.#name,
      revision: 1,
      readCommitted,
      readUncommitted: !readCommitted,
      ordersByKey: options.orderBy && true,
      writesDeadLetters: deadLetter !== undefined,
      deadLetterTopic: typeof options.deadLetter === 'string' ? options.deadLetter : undefined,
    };
  }

  get #isClosing(): boolean {
    return this.#parts.lifetime.phase !== 'open';
  }

  #route(): void {
    if (this.#parts.options.orderBy && this.#parts.cluster.connections.protocol === 'kafka') {
      const fix = "connect to Naru with protocol: 'naru', or use consumer.run({ orderBy: 'key' })";
      this.#fail(new UnsupportedVersionError(`Kafka's protocol cannot order the jobs of a worker by key: ${fix}`));
    }
    if (!this.#isClosing) this.#leaders.route(this.#membership.assignment);
  }

  /** All jobs that end in one turn of the event loop share a request. */
  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#parts.cluster.runtime.timers.nextTurn(() => {
      const nowMs = this.#parts.cluster.nowMs();
      this.#isAwake = false;
      if (nowMs >= this.#tickedMs + tickMs) this.#tick(nowMs);
      this.#queue.advance(nowMs);
      if (this.#isClosing) this.#continueClose(nowMs, this.#closeByMs);
      this.#leaders.send(this.#queue);
      this.#alarm.by(this.#tickedMs + tickMs);
      if (this.#queue.nextStartMs > nowMs) this.#alarm.by(this.#queue.nextStartMs);
    });
  }

  #tick(nowMs: number): void {
    const stalledMs = nowMs - this.#tickedMs - tickMs;
    this.#tickedMs = nowMs;
    for (const session of this.#leaders.sessions.values()) session.tick(tickMs);
    const losses = this.#losses.splice(0);
    const jobs = losses.length;
    this.#stallLimit.tick(nowMs, stalledMs, jobs, this.#lockDurationMs);
    if (jobs === 0) return;
    let message = 'jobs have lost their locks and may run again';
    if (stalledMs >= stallMsMin) {
      message += `, because the event loop was blocked for ${formatMs(stalledMs)}: move long computations to a thread`;
      channels.stall.publish({ ...this.#name, stalledMs, lostLocks: jobs });
    }
    if (this.#stallLimit.isReduced) message += `; the concurrency is ${this.#stallLimit.concurrency} for now`;
    this.#parts.cluster.logger.warn({ err: losses[0], jobs }, message);
  }

  #onEnded(job: Job, outcome: JobOutcome, error: KafkaError | undefined): void {
    if (error === undefined && this.#isClosing) this.#confirmedMs = this.#parts.cluster.nowMs();
    if (!job.hasStarted) return;
    this.#counters[outcome]++;
    if (error === undefined) this.#stallLimit.onConfirmed();
    else {
      this.#losses.push(error);
      this.#runner.onLockLost(job, error);
    }
    if (this.#parts.options.onSettled !== undefined) void this.#inContext(() => this.#announce(job, outcome));
  }

  async #announce({ record }: Job, outcome: JobOutcome): Promise<void> {
    try {
      await this.#parts.options.onSettled?.(record as ConsumerRecord<K, V>, outcome);
    } catch (error) {
      this.#parts.cluster.logger.error({ err: error }, 'onSettled failed');
    }
  }

  #onError(error: KafkaError): void {
    const { metadata, problems, config } = this.#parts.cluster;
    if (error.fatal || error instanceof AuthorizationError || error instanceof ConfigError) this.#fail(error);
    if (this.#parts.options.orderBy && error.code === errorCodes.INVALID_CONFIG) this.#fail(error);
    // An error that does not recur at the next retry expires before it is logged.
    const expiryMs = 2 * config['retry.backoff.max.ms'];
    problems.report('fetch', () => `cannot fetch jobs: ${error.message}`, { expiryMs, logAfterMs: 2 * expiryMs });
    metadata.requestRefresh();
  }

  #fail(error: KafkaError | ReturnedGeneratorError): void {
    this.#error ??= error as KafkaError;
    this.#beginClose();
  }

  #beginClose(timeoutMs?: number): void {
    // Without a time limit of its own, a later call keeps that of the first one.
    if (timeoutMs === undefined && this.#isClosing) return;
    const nowMs = this.#parts.cluster.nowMs();
    if (!this.#isClosing) {
      this.#confirmedMs = nowMs;
      this.#parts.lifetime.close();
      this.#runner.close(this.#counters.accepted > 0);
    }
    const byMs = nowMs + (timeoutMs ?? closeTimeoutMs);
    this.#closeByMs = Math.min(this.#closeByMs, byMs);
    this.#graceMs = Math.max(closeGrace.minMs, Math.min(this.#graceMs, byMs - nowMs));
    this.#leaveLimit?.by(this.#leaveByMs);
    this.#wake();
  }

  #continueClose(nowMs: number, byMs: number): void {
    const sessions = [...this.#leaders.sessions.values()];
    for (const session of sessions) session.assign([]);
    if (nowMs >= byMs) {
      const reason = new IllegalStateError('the worker is closed');
      this.#parts.lifetime.abort();
      if (this.#abortedMs === undefined) this.#runner.abort(reason);
      this.#abortedMs ??= nowMs;
      for (const session of sessions) {
        // The close has withdrawn the demands, so their responses are due regardless of their waiting time.
        const dueMs = Math.min(session.dueMs, session.hasDemand ? this.#confirmedMs : Infinity);
        const untilMs = Math.min(dueMs, this.#abortedMs) + this.#graceMs;
        if (nowMs >= untilMs) session.close(reason);
        else this.#alarm.by(untilMs);
      }
    } else this.#alarm.by(byMs);
    if (this.#queue.runningCount === 0 && sessions.every((session) => session.isClosed)) this.#onDrained?.();
  }

  get #leaveByMs(): number {
    return Math.max(this.#closeByMs, this.#confirmedMs + this.#graceMs);
  }

  async #closeWhenDrained(): Promise<void> {
    const { cluster, producers } = this.#parts;
    await new Promise<void>((resolve) => {
      this.#onDrained = resolve;
    });
    this.#alarm.close();
    this.#tick(cluster.nowMs());
    const expired = new Promise<void>((resolve) => {
      this.#leaveLimit = new Alarm(cluster.runtime.clock, cluster.runtime.timers, () => resolve());
      this.#leaveLimit.by(Math.min(this.#leaveByMs, cluster.nowMs() + leaveMsMax));
    });
    await this.#membership.leave(expired);
    // A letter that is still unsent belongs to a job that the group will deliver again.
    await Promise.allSettled(producers.map((producer) => producer.close({ timeoutMs: 0 })));
    await Promise.race([cluster.close(), expired]);
    this.#leaveLimit?.close();
  }
}
