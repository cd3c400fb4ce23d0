import { AsyncLocalStorage } from 'node:async_hooks';
import { types } from 'node:util';
import { ackTypes } from '@naru/rpc';
import { formatMs } from '@naru/runtime';
import { abortable } from '../abortable.ts';
import { captureContext } from '../async-context.ts';
import { type ClientSends, JobSends } from '../client-sends.ts';
import type { RecordHandler } from '../consumer/run-options.ts';
import type { ConsumerRecord } from '../consumer-record.ts';
import { DeliveryLimitError, JobTimeoutError, type KafkaError, UnrecoverableError } from '../errors.ts';
import { ReturnedGeneratorError, returnedWork } from '../rules/returned-work.ts';
import { Attempt, type Failure, JobContext } from './attempt.ts';
import { FailedJobs, type FailedJobsParts } from './failed-jobs.ts';
import type { Job } from './job.ts';
import type { RunningKeys } from './running-keys.ts';
import { defaultJobTimeoutMs } from './worker-options.ts';

export interface JobRunnerParts<K, V> extends FailedJobsParts<K, V> {
  readonly handler: RecordHandler<K, V>;
  readonly keys: RunningKeys;
  readonly sends: ClientSends;
}

/** The attempt whose handler has made the current call. */
const callingAttempt = new AsyncLocalStorage<Attempt>();

function sendsOfCallingJob(): JobSends | undefined {
  const attempt = callingAttempt.getStore();
  if (attempt !== undefined) attempt.sends ??= new JobSends();
  return attempt?.sends;
}

/** Runs the handler for a job within its time limit, and accepts the job or passes it to `FailedJobs` (row 97). */
export class JobRunner<K, V> {
  readonly #parts: JobRunnerParts<K, V>;
  readonly #attempts = new Map<Job, Attempt>();
  readonly #failed: FailedJobs<K, V>;
  readonly #inContext = captureContext();

  constructor(parts: JobRunnerParts<K, V>) {
    this.#parts = parts;
    this.#failed = new FailedJobs(parts);
    parts.sends.ofCallingJob = sendsOfCallingJob;
  }

  /** Whether the caller is one of the running handlers. */
  get isInHandler(): boolean {
    const attempt = callingAttempt.getStore();
    return attempt !== undefined && this.#isRunning(attempt);
  }

  /** Ends the worker before its first fetch, because Kafka's protocol counts even the delivery of a returned job. */
  refuseGenerators(): void {
    const { handler, options, stop } = this.#parts;
    for (const [name, given] of Object.entries({ 'the handler': handler, deadLetter: options.deadLetter })) {
      const fix = "make it an async function, without '*' and 'yield'";
      if (types.isGeneratorFunction(given))
        stop(new ReturnedGeneratorError(`${name} is a generator, so its work would not be done: ${fix}`));
    }
  }

  /** Resolves when the handler has ended or timed out. */
  run(job: Job, isAlone: boolean): Promise<void> {
    const { cluster, lifetime, options, outages, keys } = this.#parts;
    const { jobTimeoutMs = defaultJobTimeoutMs } = options;
    const serial = outages?.onStart() ?? 0;
    job.start();
    return new Promise((resolve) => {
      const end = (failure?: Failure): void => {
        if (!this.#isRunning(attempt)) return;
        this.#attempts.delete(job);
        timer.cancel();
        // The handler will not be called, so nothing remains that a successor could overlap.
        if (!attempt.isDeserialized) keys.delete(job);
        // A handler may also return because its signal has aborted, which says nothing about its dependencies.
        if (failure === undefined && !job.isEnded) outages?.onSuccess(`${job}`, serial);
        if (failure === undefined) job.acknowledge(ackTypes.accept);
        else if (lifetime.aborted.aborted || failure.error instanceof ReturnedGeneratorError)
          job.acknowledge(ackTypes.return);
        else if (!job.isEnded) this.#failed.add(attempt, failure);
        resolve();
      };
      const attempt = new Attempt(job, serial, end);
      const timer = cluster.runtime.timers.after(jobTimeoutMs, () => {
        const message = `${job} has exceeded its jobTimeoutMs of ${formatMs(jobTimeoutMs)}`;
        attempt.abort(new JobTimeoutError(message, job.origin));
      });
      const onReturned = (failure?: Failure): void => {
        keys.delete(job);
        const stored = failure === undefined ? attempt.sends?.stored() : undefined;
        if (stored === undefined) return void end(failure);
        // The handler is free for another job meanwhile.
        resolve();
        stored.then(
          () => end(),
          (error: unknown) => end({ error }),
        );
      };
      const fail = (error: unknown): void => {
        if (error instanceof ReturnedGeneratorError) this.#parts.stop(error);
        onReturned({ error, isFinal: error instanceof UnrecoverableError });
      };
      this.#attempts.set(job, attempt);
      keys.add(job);
      if (lifetime.aborted.aborted) attempt.abort(undefined);
      else this.#inContext(() => this.#call(attempt, isAlone)).then(onReturned, fail);
    });
  }

  onLockLost(job: Job, error: KafkaError): void {
    this.#attempts.get(job)?.controller.abort(error);
    this.#failed.onLockLost(job, error);
  }

  close(hasCompletedJobs: boolean): void {
    this.#failed.close(hasCompletedJobs);
  }

  /** Returns all unfinished jobs. They are not at fault, so their deliveries do not count. */
  abort(reason: KafkaError): void {
    const jobs = this.#attempts.size + this.#failed.heldCount;
    if (jobs > 0) this.#parts.cluster.logger.warn({ jobs }, 'the worker has closed before its jobs were finished');
    for (const attempt of this.#attempts.values()) attempt.abort(reason);
    this.#failed.abort(reason);
  }

  #isRunning(attempt: Attempt): boolean {
    return this.#attempts.get(attempt.job) === attempt;
  }

  async #call(attempt: Attempt, isAlone: boolean): Promise<Failure | undefined> {
    const { job } = attempt;
    const { record, delivery, undecodable, holder } = job;
    // The batch may have been damaged in transit, and another worker may have its codec.
    if (undecodable !== undefined) return { error: undecodable, isFinal: delivery.isExhausted };
    if (delivery.isExhausted) {
      // The record remains bytes, because its deserializer may be what has crashed the workers.
      const cause = 'its last worker has crashed or lost the lock';
      const message = `${job} has used its ${delivery.deliveryCount} deliveries; ${cause}`;
      return { error: new DeliveryLimitError(message, record), isFinal: true };
    }
    if (isAlone) await abortable(holder.isolate(job), attempt.controller.signal);
    let applied: unknown;
    try {
      applied = this.#parts.deserializers.apply(record);
      if (applied instanceof Promise) await applied;
    } catch (error) {
      Object.assign(record, { error });
      // An asynchronous deserializer depends on a service, such as a schema registry, which may recover.
      return { error, isFinal: applied === undefined };
    }
    if (job.isEnded || !this.#isRunning(attempt)) return { error: attempt.controller.signal.reason };
    attempt.isDeserialized = true;
    const result: unknown = await callingAttempt.run(
      attempt,
      this.#parts.handler,
      record as ConsumerRecord<K, V>,
      new JobContext(attempt),
    );
    // The signal is created on demand, and most handlers return nothing.
    if (typeof result !== 'object') return undefined;
    await callingAttempt.run(attempt, returnedWork, result, 'the handler of the worker', attempt.controller.signal);
    return undefined;
  }
}
