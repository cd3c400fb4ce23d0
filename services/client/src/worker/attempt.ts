import type { JobSends } from '../client-sends.ts';
import type { HandlerContext } from '../consumer/run-options.ts';
import type { Job } from './job.ts';

export interface Failure {
  readonly error: unknown;
  /** Another attempt would fail in the same way. */
  readonly isFinal?: boolean;
}

/** One run of a job. It occupies a handler until it ends, even if the job has lost its lock. */
export class Attempt {
  readonly job: Job;
  /** See `OutageDetector`. */
  readonly serial: number;
  /** Only the first call has an effect. */
  readonly end: (failure?: Failure) => void;
  isDeserialized = false;
  sends: JobSends | undefined;
  #controller: AbortController | undefined;

  constructor(job: Job, serial: number, end: Attempt['end']) {
    this.job = job;
    this.serial = serial;
    this.end = end;
  }

  /** Created on demand, because a signal costs more than the rest of an empty job. */
  get controller(): AbortController {
    this.#controller ??= new AbortController();
    return this.#controller;
  }

  /** Ends the attempt without waiting for its handler. */
  abort(error: unknown): void {
    this.controller.abort(error);
    this.end({ error });
  }
}

/** `signal` is an own property, so that copies have it. All contexts share one getter, which is faster. */
export class JobContext implements HandlerContext {
  static readonly #signal = {
    enumerable: true,
    get(this: JobContext): AbortSignal {
      return this.#attempt.controller.signal;
    },
  };
  readonly attempt: number;
  declare readonly signal: AbortSignal;
  readonly #attempt: Attempt;

  constructor(attempt: Attempt) {
    this.attempt = attempt.job.delivery.deliveryCount;
    this.#attempt = attempt;
    Object.defineProperty(this, 'signal', JobContext.#signal);
  }
}
