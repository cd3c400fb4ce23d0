import { ackTypes } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import type { Job } from './job.ts';

/** Records are acquired ahead only if they are expected to start within this time. */
const soonMs = 100;
/** Records that have waited for this time are returned, so that other workers can run them. */
const waitingMsMax = 250;
/** A worker acquires at most one record ahead for each handler, or this many if that is more. */
const aheadMin = 16;
/** How long a worker lets its handlers finish in order to run a suspect alone. */
const drainMsMax = 5_000;

interface QueueParts {
  readonly cluster: Cluster;
  readonly concurrency: number;
  deliveryLimit(): number;
  /** Resolves when the job no longer occupies a handler, with true if the job has been acknowledged. */
  run(job: Job): Promise<boolean>;
  wake(): void;
}

/**
 * Decides how many records a worker acquires and when they start. The last delivery of a suspect runs alone, because
 * any other job might be the one that crashes the process.
 */
export class JobQueue {
  runningCount = 0;
  readonly #parts: QueueParts;
  readonly #waiting: { readonly job: Job; readonly sinceMs: number }[] = [];
  #suspect: Job | undefined;
  #alone: Job | undefined;
  #drainUntilMs: number | undefined;
  /** An estimate of a job's duration, which rises at once and falls slowly. */
  #jobMs: number | undefined;
  #isClosing = false;

  constructor(parts: QueueParts) {
    this.#parts = parts;
  }

  get hasSuspect(): boolean {
    return this.#suspect?.isEnded === false;
  }

  /** Whether the last delivery contained a suspect that the worker has returned until its handlers have finished. */
  get expectsSuspect(): boolean {
    return this.#drainUntilMs !== undefined;
  }

  /** Returns the number of records to acquire. */
  room(hasBacklog: boolean): number {
    const { concurrency } = this.#parts;
    if (this.#alone?.isEnded === false || this.#isDraining || (this.expectsSuspect && this.hasSuspect)) return 0;
    const startsSoon = hasBacklog && this.#canReturn ? (concurrency * soonMs) / (this.#jobMs ?? Infinity) : 0;
    const ahead = Math.min(Math.floor(startsSoon), Math.max(concurrency, aheadMin));
    return Math.min(0x7fffffff, Math.max(0, concurrency + ahead - this.runningCount - this.#waiting.length));
  }

  add(jobs: readonly Job[], isStale: boolean): void {
    const sinceMs = this.#parts.cluster.nowMs();
    const suspect = jobs.find(({ delivery }) => delivery.isSuspect && !delivery.isExhausted);
    const isLast = suspect !== undefined && suspect.delivery.deliveryCount >= this.#parts.deliveryLimit();
    this.#suspect = suspect ?? this.#suspect;
    if (isLast) this.#drainUntilMs ??= sinceMs + drainMsMax;
    if (isLast && !this.#isDraining) this.#alone = suspect;
    if (jobs.length > 0 && !this.#isDraining) this.#drainUntilMs = undefined;
    for (const job of jobs) this.#waiting.push({ job, sinceMs });
    if (this.#isClosing || isStale) this.#returnWaiting();
    else if (isLast || this.#alone?.isEnded === false) this.#returnWaiting(this.#alone);
    this.#start();
  }

  tick(nowMs: number): void {
    if (nowMs - (this.#waiting[0]?.sinceMs ?? nowMs) >= waitingMsMax) this.#returnWaiting();
  }

  close(): void {
    this.#isClosing = true;
    this.#returnWaiting();
  }

  /** Kafka's protocol counts every acquisition as a delivery, so the worker runs whatever it has acquired. */
  get #canReturn(): boolean {
    return this.#parts.cluster.connections.protocol !== 'kafka';
  }

  get #isDraining(): boolean {
    return this.runningCount > 0 && this.#parts.cluster.nowMs() < (this.#drainUntilMs ?? -Infinity);
  }

  #returnWaiting(except?: Job): void {
    this.#jobMs = undefined;
    for (const entry of this.#canReturn ? this.#waiting.splice(0) : []) {
      if (entry.job === except) this.#waiting.push(entry);
      else entry.job.acknowledge(ackTypes.return);
    }
  }

  #start(): void {
    const { cluster, concurrency, run, wake } = this.#parts;
    while (this.runningCount < concurrency) {
      const startMs = cluster.nowMs();
      // After a handler that has blocked the event loop, the waiting records may have lost their locks.
      this.tick(startMs);
      const job = this.#waiting.shift()?.job;
      if (job === undefined) return;
      if (job.isEnded) continue;
      this.runningCount++;
      void run(job).then((isAcknowledged) => {
        const tookMs = cluster.nowMs() - startMs;
        this.#jobMs = Math.max(tookMs, 0.9 * (this.#jobMs ?? 0));
        this.runningCount--;
        if (job === this.#alone && !isAcknowledged) this.#alone = undefined;
        this.#start();
        wake();
      });
    }
  }
}
