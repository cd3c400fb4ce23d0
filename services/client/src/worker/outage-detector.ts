import { formatMs } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { describeError } from '../consumer/record-runner.ts';
import { delayMsMax } from '../postpone-error.ts';
import { FailurePeriod } from './failure-period.ts';
import { RateLimit } from './rate-limit.ts';
import type { OutageOptions } from './worker-options.ts';

/** The last failure of a job. */
interface History {
  readonly serial: number;
  /** The counts of the worker's successes and outages before the failure. */
  readonly successes: number;
  readonly outages: number;
  /** The successes of other jobs that must still separate its failures before the job is considered at fault. */
  readonly doubts: number;
  readonly period: FailurePeriod;
  /** The job's failures since the first success of that period. */
  readonly failures: number;
}

/** A healthy job can fail in two outages, so a success that ends an outage removes only one of these doubts. */
const doubtsMax = 3;
/** A job whose history is forgotten only runs more often. */
const historiesMax = 10_000;
/** The delay of an excused job grows by one probe interval with each failed job, up to this many. */
const firstIntervalsMax = 20;
/** Later, the delay is this part of the outage, up to `intervalsMax`. */
const outagePart = 0.1;
const intervalsMax = 300;
/** The delay in a partial outage does not grow, because only further runs can show that a job is at fault. */
const partialIntervals = 2;

/**
 * Implements `pauseOnOutage`. A failure alone does not show whether the job or a dependency is at fault, so the
 * detector compares it with the results of other jobs:
 *
 * 1. When several different jobs fail in a row, an outage begins. Jobs then start only as probes, and their failures
 *    use no attempt. Any success ends the outage.
 * 2. The failure of a last attempt counts only if a later job has succeeded between two failures of this job. This
 *    protects the first jobs of an outage, and queues with too few jobs for the first rule.
 * 3. In a partial outage, a success proves little. While chance explains the failures of a job (`FailurePeriod`), the
 *    job keeps its last attempt, and all its attempts if most jobs fail.
 *
 * Attempts are identified by serial numbers, in the order of their starts.
 */
export class OutageDetector {
  /** The rate of the probes. Set only during an outage. */
  probes: RateLimit | undefined;
  readonly #cluster: Cluster;
  readonly #failedJobs: number;
  readonly #probeIntervalMs: number;
  readonly #histories = new Map<string, History>();
  /** The jobs that have failed since the last success. */
  #streak: { readonly sinceMs: number; readonly jobs: Set<string> } | undefined;
  #period: FailurePeriod | undefined;
  #successes = 0;
  /** The number of outages that have ended. */
  #outages = 0;
  #startedSerial = 0;
  #succeededSerial = 0;
  /** The attempts up to this one have started before the end of the last outage. */
  #recoveredSerial = 0;

  constructor(cluster: Cluster, { failedJobs = 10, probeIntervalMs = 1_000 }: OutageOptions) {
    this.#cluster = cluster;
    this.#failedJobs = failedJobs;
    this.#probeIntervalMs = probeIntervalMs;
  }

  /** Returns the serial number of the attempt. */
  onStart(): number {
    return ++this.#startedSerial;
  }

  onSuccess(job: string, serial: number): void {
    this.#period?.onSuccess(this.#failuresOf(job));
    this.#histories.delete(job);
    const streak = this.#streak;
    this.#successes++;
    this.#succeededSerial = Math.max(this.#succeededSerial, serial);
    if (streak === undefined) return;
    this.#streak = undefined;
    this.#cluster.problems.clear('outage');
    if (this.probes === undefined) return;
    this.probes = undefined;
    this.#outages++;
    this.#recoveredSerial = this.#startedSerial;
    const duration = formatMs(Math.round(this.#cluster.nowMs() - streak.sinceMs));
    this.#cluster.logger.warn({}, `a job has succeeded after an outage of ${duration}, so the worker resumes`);
  }

  /** Returns the delay by which to postpone the job, or undefined if the failure uses an attempt. */
  onFailure(job: string, serial: number, error: unknown, isLastAttempt: boolean): number | undefined {
    if (serial <= this.#recoveredSerial) return this.#probeIntervalMs;
    const nowMs = this.#cluster.nowMs();
    const { doubts, period, failures } = this.#record(job, serial);
    const isAtFault = doubts === 0;
    this.#streak ??= { sinceMs: nowMs, jobs: new Set() };
    const { sinceMs, jobs } = this.#streak;
    if (jobs.size < Math.max(this.#failedJobs, firstIntervalsMax)) jobs.add(job);
    if (this.probes === undefined && jobs.size >= this.#failedJobs) {
      this.probes = new RateLimit({ jobs: 1, perMs: this.#probeIntervalMs });
      this.probes.onStart(nowMs);
    }
    if (this.probes === undefined && (isAtFault || !isLastAttempt)) {
      const doMostFail = period.failedJobs >= this.#failedJobs && period.firstRunRate > 0.5;
      if ((isLastAttempt || doMostFail) && period.explains(failures)) return this.#excuseByChance(error);
      // A dead job that is retried starts without a history.
      if (isLastAttempt) this.#histories.delete(job);
      return undefined;
    }
    // The growing delay leaves probes for ever more jobs, so that those which always fail cannot take all of them.
    const elapsed = (nowMs - sinceMs) / this.#probeIntervalMs;
    const intervals = Math.max(
      Math.min(jobs.size + 1, firstIntervalsMax),
      Math.min(outagePart * elapsed, intervalsMax),
    );
    const delayMs = Math.min(Math.ceil(intervals * this.#probeIntervalMs), delayMsMax);
    this.#report(job, error, delayMs);
    return delayMs;
  }

  /**
   * Whether a job that the worker has kept locked for this time should wait further, because other jobs supply the
   * probes. This stands in for `prefers_new` over Kafka's protocol, which delivers failed jobs first.
   */
  prolongs(heldMs: number): boolean {
    const hasProbes = this.#cluster.nowMs() < (this.probes?.nextStartMs ?? -Infinity) + this.#probeIntervalMs;
    return hasProbes && heldMs < intervalsMax * this.#probeIntervalMs;
  }

  #record(job: string, serial: number): History {
    const last = this.#histories.get(job);
    let doubts = last?.doubts ?? doubtsMax;
    if (last !== undefined && this.#successes > last.successes && this.#succeededSerial > last.serial) {
      doubts = this.#outages > last.outages ? Math.max(0, doubts - 1) : 0;
    }
    if (this.#period === undefined || this.#period.hasEndedBefore(serial)) this.#period = new FailurePeriod();
    const period = this.#period;
    period.onFailure(serial, last !== undefined);
    const failures = period.hasSuccess ? this.#failuresOf(job) + 1 : 0;
    const history = { serial, successes: this.#successes, outages: this.#outages, doubts, period, failures };
    this.#histories.delete(job);
    this.#histories.set(job, history);
    if (this.#histories.size > historiesMax) this.#histories.delete(this.#histories.keys().next().value as string);
    return history;
  }

  #failuresOf(job: string): number {
    const last = this.#histories.get(job);
    return last !== undefined && last.period === this.#period ? last.failures : 0;
  }

  #excuseByChance(error: unknown): number {
    const delayMs = Math.min(partialIntervals * this.#probeIntervalMs, delayMsMax);
    const problem = `many jobs fail, so they are repeated without using an attempt: ${describeError(error).message}`;
    this.#cluster.problems.report('partial outage', () => problem, { logAfterMs: 0, expiryMs: 2 * delayMs });
    return delayMs;
  }

  #report(job: string, error: unknown, delayMs: number): void {
    const isPaused = this.probes !== undefined;
    const state = isPaused
      ? `all jobs fail, so the worker is paused and tries one every ${formatMs(this.#probeIntervalMs)}`
      : `${job} keeps its last attempt until another job succeeds`;
    const problem = `${state}: ${describeError(error).message}`;
    // A single job may go to another worker, whereas only a success ends a pause.
    const expiryMs = isPaused ? Infinity : 2 * delayMs;
    this.#cluster.problems.report('outage', () => problem, { logAfterMs: 0, expiryMs });
  }
}
