import { ackTypes } from '@naru/rpc';
import { Fifo } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { EventLoopShare } from '../rules/event-loop-share.ts';
import type { Lifetime } from '../rules/lifetime.ts';
import { CrashIsolation, type Neighbour } from './crash-isolation.ts';
import type { Job } from './job.ts';
import type { OutageDetector } from './outage-detector.ts';
import type { RateLimit } from './rate-limit.ts';
import type { RunningKeys } from './running-keys.ts';
import type { StallLimit } from './stall-limit.ts';
import type { SupersededJobs } from './superseded-jobs.ts';

/** Records are acquired ahead only if they are expected to start within this time. */
const soonMs = 100;
/** Records that have waited for this time are returned, so that other workers can run them. */
const waitingMsMax = 250;
/** A worker acquires at most one record ahead for each handler, or this many if that is more. */
const aheadMin = 16;

interface QueueParts {
  readonly cluster: Cluster;
  readonly lifetime: Lifetime;
  readonly keys: RunningKeys;
  readonly stallLimit: StallLimit;
  readonly rateLimit: RateLimit | undefined;
  readonly outages: OutageDetector | undefined;
  readonly superseded: SupersededJobs | undefined;
  /** Resolves when the job no longer occupies a handler. */
  run(job: Job, isAlone: boolean): Promise<void>;
  wake(): void;
}

/** Decides how many records a worker acquires and when they start. */
export class JobQueue implements Neighbour {
  runningCount = 0;
  skippedCount = 0;
  /** Set by the application. */
  isPaused = false;
  readonly #parts: QueueParts;
  readonly #isolation: CrashIsolation;
  readonly #waiting = new Fifo<{ readonly job: Job; readonly sinceMs: number }>();
  /** The latest suspect. A worker holds one at a time. */
  #suspect: Job | undefined;
  /** An estimate of a job's duration, which rises at once and falls slowly. */
  #jobMs: number | undefined;
  readonly #eventLoop: EventLoopShare;
  #turn: Promise<void> | undefined;

  constructor(parts: QueueParts) {
    this.#parts = parts;
    this.#eventLoop = EventLoopShare.of(parts.cluster.runtime);
    this.#isolation = CrashIsolation.of(parts.cluster.runtime);
    this.#isolation.neighbours.add(this);
    parts.cluster.closing.addEventListener('abort', () => this.#isolation.neighbours.delete(this));
  }

  get refusesSuspect(): boolean {
    return this.#suspect?.isEnded === false || this.#isolation.refusesSuspects;
  }

  /** Whether the process has become idle for a suspect that this worker has returned. */
  get expectsSuspect(): boolean {
    return this.#isolation.isDrainedFor(this);
  }

  get isProbing(): boolean {
    return this.#parts.outages?.probes !== undefined;
  }

  /** The earliest time at which the rates of jobs and of probes allow a start. */
  get nextStartMs(): number {
    const { rateLimit, outages } = this.#parts;
    return Math.max(rateLimit?.nextStartMs ?? -Infinity, outages?.probes?.nextStartMs ?? -Infinity);
  }

  wake(): void {
    this.#parts.wake();
  }

  /** Returns the number of records to acquire. */
  room(hasBacklog: boolean): number {
    const { cluster, stallLimit, rateLimit, outages } = this.#parts;
    const { concurrency } = stallLimit;
    const mayAcquire = this.expectsSuspect ? !this.refusesSuspect : this.#isolation.isOpen;
    if (this.isPaused || !mayAcquire) return 0;
    const startsSoon = hasBacklog && this.#canReturn ? (concurrency * soonMs) / (this.#jobMs ?? Infinity) : 0;
    const ahead = Math.min(Math.floor(startsSoon), Math.max(concurrency, aheadMin));
    let wanted = concurrency + ahead - this.runningCount;
    const leadMs = this.#canReturn ? soonMs : 0;
    for (const limit of [rateLimit, outages?.probes])
      wanted = limit?.allowedBy(cluster.nowMs() + leadMs, wanted) ?? wanted;
    return Math.min(0x7fffffff, Math.max(0, wanted - this.#waiting.length));
  }

  add(jobs: readonly Job[], isStale: boolean): void {
    const sinceMs = this.#parts.cluster.nowMs();
    const isUnwanted = this.#canReturn && (isStale || this.#parts.lifetime.isClosing || this.isPaused);
    for (const job of jobs) {
      const { isSuspect, isLast } = job.delivery;
      if (isSuspect) this.#suspect = job;
      const mustRunAlone = isSuspect && isLast;
      if (isUnwanted || (mustRunAlone && !this.#isolation.admit(this, job, sinceMs))) job.acknowledge(ackTypes.return);
      else if (mustRunAlone) this.#waiting.insert(0, { job, sinceMs });
      else this.#waiting.push({ job, sinceMs });
    }
    if (jobs.length > 0) this.#isolation.onOtherRecords(this);
    this.advance(sinceMs);
  }

  /** Starts the waiting jobs that may start, and returns those that should not wait any longer. */
  advance(calledMs: number, hasWaited = false): void {
    const { cluster, stallLimit } = this.#parts;
    // After a handler that has blocked the event loop, the waiting records may have lost their locks.
    for (let nowMs = calledMs, isOwnTurn = hasWaited; ; nowMs = cluster.nowMs(), isOwnTurn = false) {
      this.#isolation.advance(nowMs);
      const next = this.#waiting.first;
      if (next === undefined) return;
      const isAlone = this.#isolation.isAlone(next.job);
      const isStopped = this.isPaused || !(this.#isolation.isOpen || isAlone);
      const mayStart = !isStopped && nowMs >= this.nextStartMs;
      const shouldReturn = this.#canReturn
        ? this.#parts.lifetime.isClosing || isStopped || nowMs - next.sinceMs >= waitingMsMax
        : this.#parts.lifetime.isClosing && !mayStart;
      if (shouldReturn) this.#returnWaiting();
      if (shouldReturn || !mayStart || this.runningCount >= stallLimit.concurrency) return;
      if (!isOwnTurn && this.#awaitsTurn()) return;
      this.#waiting.shift();
      if (!next.job.isEnded) this.#start(next.job, isAlone, nowMs);
    }
  }

  /** Kafka's protocol counts every acquisition as a delivery, so the worker keeps whatever it has acquired. */
  get #canReturn(): boolean {
    return this.#parts.cluster.connections.protocol !== 'kafka';
  }

  /** If the event loop is due, the next job starts after its turn. */
  #awaitsTurn(): boolean {
    this.#turn ??= this.#eventLoop.turnIfDue()?.then(() => {
      this.#turn = undefined;
      this.advance(this.#parts.cluster.nowMs(), true);
      this.wake();
    });
    return this.#turn !== undefined;
  }

  #returnWaiting(): void {
    this.#jobMs = undefined;
    for (const { job } of this.#waiting) job.acknowledge(ackTypes.return);
    this.#waiting.clear();
  }

  #start(job: Job, isAlone: boolean, startMs: number): void {
    const { cluster, keys, rateLimit, outages, superseded, run, wake } = this.#parts;
    if (keys.postpones(job)) return;
    // A job that has already run keeps its retries and its dead letter.
    if (job.delivery.deliveryCount === 1 && !job.hasStarted && !isAlone && superseded?.skips(job.record)) {
      this.skippedCount++;
      job.acknowledge(ackTypes.accept);
      return;
    }
    rateLimit?.onStart(startMs);
    outages?.probes?.onStart(startMs);
    this.runningCount++;
    void run(job, isAlone).then(() => {
      const nowMs = cluster.nowMs();
      this.#jobMs = Math.max(nowMs - startMs, 0.9 * (this.#jobMs ?? 0));
      this.runningCount--;
      this.advance(nowMs);
      wake();
    });
  }
}
