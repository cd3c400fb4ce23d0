import { AsyncLocalStorage } from 'node:async_hooks';
import { ackTypes } from '@naru/rpc';
import { backoffMs, formatMs, sleep } from '@naru/runtime';
import { abortable } from '../abortable.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerRecord, Deserializers } from '../consumer/consumer-record.ts';
import { type DeadLetterWriter, describeError, placeOf, type RecordHandler } from '../consumer/record-runner.ts';
import { DeliveryLimitError, JobTimeoutError, type KafkaError, UnrecoverableError } from '../errors.ts';
import { type Job, JobContext } from './job.ts';
import type { WorkerOptions } from './worker-options.ts';

export interface JobRunnerParts<K, V> {
  readonly cluster: Cluster;
  readonly options: WorkerOptions<K, V>;
  readonly handler: RecordHandler<K, V>;
  readonly deserializers: Deserializers<K, V>;
  readonly deadLetter: DeadLetterWriter<K | Buffer, V | Buffer> | undefined;
}

const defaultJobTimeoutMs = 300_000;
const defaultBackoffMs = 1_000;
/** The longest delay that a leader accepts. */
const delayMsMax = 12 * 3_600_000;

/** The job whose handler has made the current call. */
const callingJob = new AsyncLocalStorage<Job>();

/** Runs the handler for a job, and turns its result into an acknowledgement, a retry or a dead letter. */
export class JobRunner<K, V> {
  readonly #parts: JobRunnerParts<K, V>;
  readonly #deliveryLimit: () => number;
  /** The running jobs, each with a function that ends its attempt. */
  readonly #running = new Map<Job, (error: unknown) => void>();
  /** Failed jobs keep their locks, but no handler, while they wait for a dead letter or, on Kafka, for a retry. */
  readonly #failed = new Map<Job, { readonly stop: AbortController; readonly isDead: boolean }>();
  #isClosing = false;
  #isAborted = false;

  constructor(parts: JobRunnerParts<K, V>, deliveryLimit: () => number) {
    this.#parts = parts;
    this.#deliveryLimit = deliveryLimit;
  }

  /** Whether the caller is one of the running handlers. */
  get isInHandler(): boolean {
    return this.#running.has(callingJob.getStore() as Job);
  }

  /** Resolves when the handler has ended or timed out, with true if the job has been acknowledged. */
  run(job: Job): Promise<boolean> {
    const { cluster, options } = this.#parts;
    const { jobTimeoutMs = defaultJobTimeoutMs } = options;
    job.isStarted = true;
    return new Promise((resolve) => {
      const end = (failure?: Failure): void => {
        if (!this.#running.delete(job)) return;
        timer.cancel();
        if (failure === undefined) job.acknowledge(ackTypes.accept);
        else if (this.#isAborted) job.acknowledge(ackTypes.return);
        else if (!job.isEnded) void this.#onFailure(job, failure);
        resolve(!this.#failed.has(job));
      };
      const abort = (error: unknown): void => {
        job.controller.abort(error);
        end({ error });
      };
      const timer = cluster.runtime.timers.after(jobTimeoutMs, () =>
        abort(new JobTimeoutError(`${job} has exceeded its jobTimeoutMs of ${formatMs(jobTimeoutMs)}`, job.record)),
      );
      this.#running.set(job, abort);
      if (this.#isAborted) abort(undefined);
      else this.#attempt(job).then(end, (error) => end({ error, isFinal: error instanceof UnrecoverableError }));
    });
  }

  onLockLost(job: Job, error: KafkaError): void {
    if (this.#running.has(job)) job.controller.abort(error);
    this.#failed.get(job)?.stop.abort(error);
  }

  /** Ends the delays of retries. Dead letters get one more attempt. */
  close(): void {
    this.#isClosing = true;
    for (const { stop, isDead } of this.#failed.values()) if (!isDead) stop.abort();
  }

  /** Returns all unfinished jobs. They are not at fault, so their deliveries do not count. */
  abort(reason: KafkaError): void {
    const jobs = this.#running.size + this.#failed.size;
    if (jobs > 0) this.#parts.cluster.logger.warn({ jobs }, 'the worker has closed before its jobs were finished');
    this.#isAborted = true;
    for (const abort of this.#running.values()) abort(reason);
    for (const [job, { stop }] of this.#failed) {
      job.acknowledge(ackTypes.return);
      stop.abort(reason);
    }
  }

  async #attempt(job: Job): Promise<Failure | undefined> {
    const { record, delivery, undecodable } = job;
    const attempt = delivery.deliveryCount;
    // The batch may have been damaged in transit, and another worker may have its codec.
    if (undecodable !== undefined) return { error: undecodable, isFinal: delivery.isExhausted };
    if (delivery.isExhausted) {
      // The record remains bytes, because its deserializer may be what has crashed the workers.
      const message = `${job} has used its ${attempt} deliveries; its last worker has crashed or lost the lock`;
      return { error: new DeliveryLimitError(message, record), isFinal: true };
    }
    let applied: unknown;
    try {
      applied = this.#parts.deserializers.apply(record);
      if (applied instanceof Promise) await applied;
    } catch (error) {
      Object.assign(record, { error });
      // An asynchronous deserializer depends on a service, such as a schema registry, which may recover.
      return { error, isFinal: applied === undefined };
    }
    if (job.isEnded || !this.#running.has(job)) return { error: job.controller.signal.reason };
    await callingJob.run(job, this.#parts.handler, record as ConsumerRecord<K, V>, new JobContext(job));
    return undefined;
  }

  async #onFailure(job: Job, { error, isFinal = false }: Failure): Promise<void> {
    const { cluster, options, deadLetter } = this.#parts;
    const attempt = job.delivery.deliveryCount;
    const isDead = isFinal || attempt >= Math.min(options.retry?.attempts ?? Infinity, this.#deliveryLimit());
    const delayMs = Math.ceil(backoffMs(attempt - 1, options.retry?.backoffMs ?? defaultBackoffMs, delayMsMax));
    const fields = { err: error, ...placeOf(job.record), attempt };
    if (isDead) cluster.logger.error(fields, `job failed, ${deadLetter ? 'writing its dead letter' : 'rejecting it'}`);
    else cluster.logger.warn(fields, 'job failed, retrying');
    if (isDead && deadLetter === undefined) return job.acknowledge(ackTypes.reject);
    const keepsLock = isDead || (cluster.connections.protocol === 'kafka' && !this.#isClosing);
    if (!keepsLock) return job.acknowledge(ackTypes.release, delayMs);
    const stop = new AbortController();
    this.#failed.set(job, { stop, isDead });
    if (!isDead) await this.#pause(delayMs, stop.signal);
    job.acknowledge(isDead ? await this.#writeDeadLetter(job, error, stop.signal) : ackTypes.release);
    this.#failed.delete(job);
  }

  /** Retries while it holds the lock, because a release could exhaust the record. Returns the acknowledgement. */
  async #writeDeadLetter(job: Job, error: unknown, signal: AbortSignal): Promise<number> {
    const { cluster } = this.#parts;
    for (let attempt = 1; !signal.aborted; attempt++) {
      try {
        await this.#writeOnce(job, error, signal);
        cluster.problems.clear('dead letter');
        return ackTypes.deadLettered;
      } catch (cause) {
        const problem = `the dead letter of ${job} cannot be written: ${describeError(cause).message}`;
        cluster.problems.report('dead letter', () => problem, { logAfterMs: 0 });
        if (this.#isClosing) break;
        await this.#pause(cluster.retryPauseMs(attempt), signal);
      }
    }
    cluster.logger.error(placeOf(job.record), 'a failed job is left to the group without its dead letter');
    return ackTypes.return;
  }

  /** A function that never settles would otherwise keep the job locked without any report. */
  async #writeOnce({ record }: Job, error: unknown, signal: AbortSignal): Promise<void> {
    const { cluster, options, deadLetter } = this.#parts;
    const written = abortable(Promise.resolve(deadLetter?.(record, error, signal)), signal);
    const limitMs = Math.max(options.jobTimeoutMs ?? defaultJobTimeoutMs, cluster.config['request.timeout.ms']);
    await new Promise((resolve, reject) => {
      const timer = cluster.runtime.timers.after(limitMs, () => reject(new Error(`it took ${formatMs(limitMs)}`)));
      void written.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  #pause(delayMs: number, signal: AbortSignal): Promise<void> {
    return sleep(this.#parts.cluster.runtime.timers, delayMs, signal).catch(() => undefined);
  }
}

interface Failure {
  readonly error: unknown;
  /** Another attempt would fail in the same way. */
  readonly isFinal?: boolean;
}
