import { ackTypes } from '@naru/rpc';
import { backoffMs, formatMs, sleep } from '@naru/runtime';
import { abortable } from '../abortable.ts';
import { captureContext } from '../async-context.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { describeError, placeOf } from '../consumer/record-runner.ts';
import type { DeadLetterWriter } from '../consumer/run-options.ts';
import type { ConsumerRecord, Deserializers } from '../consumer-record.ts';
import { JobTimeoutError, type KafkaError } from '../errors.ts';
import { delayMsMax, PostponeError } from '../postpone-error.ts';
import type { Lifetime } from '../rules/lifetime.ts';
import { ReturnedGeneratorError, returnedWork } from '../rules/returned-work.ts';
import type { Attempt, Failure } from './attempt.ts';
import type { Job } from './job.ts';
import type { OutageDetector } from './outage-detector.ts';
import { defaultJobTimeoutMs, type WorkerOptions } from './worker-options.ts';

export interface FailedJobsParts<K, V> {
  readonly cluster: Cluster;
  readonly lifetime: Lifetime;
  readonly options: WorkerOptions<K, V>;
  readonly deserializers: Deserializers<K, V>;
  readonly deadLetter: DeadLetterWriter<K | Buffer, V | Buffer> | undefined;
  readonly outages: OutageDetector | undefined;
  deliveryLimit(): number;
  /** Runs a job again within the same delivery. */
  requeue(job: Job): void;
  /** Ends the worker. */
  stop(error: ReturnedGeneratorError): void;
}

const defaultBackoffMs = 1_000;

/** Postpones, retries or rejects the jobs whose attempts have failed. */
export class FailedJobs<K, V> {
  readonly #parts: FailedJobsParts<K, V>;
  /** Ends the waits of the jobs that are `delayed` or `dead`, which have a lock but no handler. */
  readonly #waits = new Map<Job, AbortController>();
  readonly #inContext = captureContext();
  /** Whether a failure counts against no job, because the application may have closed what the job needs. */
  #isExcusing = false;

  constructor(parts: FailedJobsParts<K, V>) {
    this.#parts = parts;
  }

  get heldCount(): number {
    return this.#waits.size;
  }

  add(attempt: Attempt, { error, isFinal = false }: Failure): void {
    const { cluster, lifetime, options, deadLetter, outages, deliveryLimit } = this.#parts;
    const { job, serial } = attempt;
    const { deliveryCount, failureCount } = job.delivery;
    // Kafka's protocol counts only deliveries.
    const failures = failureCount === undefined ? deliveryCount : failureCount + 1;
    const isLast = isFinal || failures >= Math.min(options.retry?.attempts ?? Infinity, deliveryLimit());
    const fields = { err: error, ...placeOf(job.origin), attempt: deliveryCount };
    const verdict = isFinal ? 'give-up' : lifetime.onFailure(isLast);
    let postponedMs: number | undefined;
    if (error instanceof PostponeError) postponedMs = error.delayMs;
    else if (!isFinal) postponedMs = outages?.onFailure(`${job}`, serial, error, isLast);

    if (postponedMs !== undefined) {
      cluster.logger.debug({ ...fields, delayMs: postponedMs }, 'job postponed');
      void this.#postpone(attempt, error, postponedMs, error instanceof PostponeError ? undefined : outages);
    } else if (verdict === 'release' && this.#isExcusing) {
      cluster.logger.warn(fields, 'job failed during the shutdown, returning it');
      job.acknowledge(ackTypes.return);
    } else if (!isLast) {
      const delayMs = backoffMs(failures - 1, options.retry?.backoffMs ?? defaultBackoffMs, delayMsMax);
      cluster.logger.warn(fields, 'job failed, retrying');
      void this.#retry(job, Math.ceil(delayMs));
    } else if (verdict === 'release' && deliveryCount < deliveryLimit()) {
      cluster.logger.warn(fields, 'job failed during the shutdown, releasing it');
      job.acknowledge(ackTypes.release);
    } else {
      cluster.logger.error(fields, `job failed, ${deadLetter ? 'writing its dead letter' : 'rejecting it'}`);
      void this.#reject(attempt, error);
    }
  }

  onLockLost(job: Job, error: KafkaError): void {
    this.#waits.get(job)?.abort(error);
  }

  /**
   * Ends the delays. Dead letters get one more attempt. Deliveries still count in a worker that has completed no job,
   * because a bad job would otherwise occupy every process that runs only one. Kafka's protocol counts them all.
   */
  close(hasCompletedJobs: boolean): void {
    this.#isExcusing = hasCompletedJobs && !this.#isKafka;
    for (const [job, wait] of this.#waits) if (job.phase === 'delayed') wait.abort();
  }

  abort(reason: KafkaError): void {
    for (const wait of this.#waits.values()) wait.abort(reason);
  }

  get #isKafka(): boolean {
    return this.#parts.cluster.connections.protocol === 'kafka';
  }

  async #postpone(attempt: Attempt, error: unknown, delayMs: number, excusedBy?: OutageDetector): Promise<void> {
    const { job } = attempt;
    const { deadLetter, deliveryLimit } = this.#parts;
    if (!this.#isKafka) return job.acknowledge(ackTypes.postpone, delayMs);
    await this.#delay(job, delayMs, excusedBy);
    // Over Kafka's protocol, the group would discard a job that is returned in its last delivery.
    const isLast = job.delivery.deliveryCount >= deliveryLimit();
    if (isLast && deadLetter !== undefined && this.#parts.lifetime.isClosing && !job.isEnded)
      return this.#reject(attempt, error);
    if (this.#parts.lifetime.isClosing || job.isEnded) return job.acknowledge(ackTypes.return);
    // Kafka's protocol cannot return a record without using a delivery.
    job.moveTo('waiting');
    this.#parts.requeue(job);
  }

  async #retry(job: Job, delayMs: number): Promise<void> {
    if (!this.#isKafka) return job.acknowledge(ackTypes.release, delayMs);
    await this.#delay(job, delayMs);
    job.acknowledge(ackTypes.release);
  }

  async #reject(attempt: Attempt, error: unknown): Promise<void> {
    const { job } = attempt;
    if (this.#parts.deadLetter === undefined) return job.acknowledge(ackTypes.reject);
    job.acknowledge(await this.#hold(job, 'dead', (signal) => this.#writeDeadLetter(attempt, error, signal)));
  }

  async #delay(job: Job, delayMs: number, excusedBy?: OutageDetector): Promise<void> {
    if (this.#parts.lifetime.isClosing) return;
    await this.#hold(job, 'delayed', async (signal) => {
      for (let heldMs = delayMs; !signal.aborted; heldMs += delayMs) {
        await this.#sleep(delayMs, signal);
        if (!excusedBy?.prolongs(heldMs)) return;
      }
    });
  }

  #hold<T>(job: Job, phase: 'delayed' | 'dead', wait: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const controller = new AbortController();
    job.moveTo(phase);
    this.#waits.set(job, controller);
    return wait(controller.signal).finally(() => this.#waits.delete(job));
  }

  /** Retries while it holds the lock, because a release could exhaust the record. Returns the acknowledgement. */
  async #writeDeadLetter(attempt: Attempt, error: unknown, signal: AbortSignal): Promise<number> {
    const { cluster } = this.#parts;
    const { job } = attempt;
    for (let tries = 1; !signal.aborted; tries++) {
      try {
        const written = this.#inContext(() => this.#writeOnce(attempt, error, signal));
        await this.#withTimeLimit(abortable(written, signal));
        cluster.problems.clear('dead letter');
        return ackTypes.deadLettered;
      } catch (cause) {
        if (cause instanceof ReturnedGeneratorError) this.#parts.stop(cause);
        const problem = `the dead letter of ${job} cannot be written: ${describeError(cause).message}`;
        cluster.problems.report('dead letter', () => problem, { logAfterMs: 0 });
        if (this.#parts.lifetime.isClosing) break;
        await this.#sleep(cluster.retryPauseMs(tries), signal);
      }
    }
    cluster.logger.error(placeOf(job.origin), 'a failed job is left to the group without its dead letter');
    return ackTypes.return;
  }

  /** A topic receives the original bytes, and a function receives what the handler has received. */
  async #writeOnce({ job, isDeserialized }: Attempt, error: unknown, signal: AbortSignal): Promise<void> {
    const { options, deserializers, deadLetter } = this.#parts;
    let record: ConsumerRecord = job.originalRecord();
    if (typeof options.deadLetter === 'function') {
      if (isDeserialized) await deserializers.apply(record);
      // A deserializer has timed out, and `error` is how the application recognizes bytes.
      else if (error instanceof JobTimeoutError) Object.assign(record, { error });
      job.restore(record);
      record = job.record;
    }
    await returnedWork(await deadLetter?.(record, error, signal), 'the function deadLetter', signal);
  }

  /** A function that never settles would otherwise keep the job locked without any report. */
  #withTimeLimit(written: Promise<void>): Promise<void> {
    const { cluster, options } = this.#parts;
    const limitMs = Math.max(options.jobTimeoutMs ?? defaultJobTimeoutMs, cluster.config['request.timeout.ms']);
    return new Promise((resolve, reject) => {
      const timer = cluster.runtime.timers.after(limitMs, () => reject(new Error(`it took ${formatMs(limitMs)}`)));
      void written.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  #sleep(delayMs: number, signal: AbortSignal): Promise<void> {
    return sleep(this.#parts.cluster.runtime.timers, delayMs, signal).catch(() => undefined);
  }
}
