import type { shares } from '@naru/rpc';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { HandlerContext } from '../consumer/record-runner.ts';
import type { KafkaError } from '../errors.ts';

/** One delivery of a record, from its acquisition until its acknowledgement is confirmed or its lock is lost. */
export class Job {
  readonly record: ConsumerRecord;
  readonly offset: number;
  readonly delivery: shares.AcquiredRecords;
  /** Set if the batch cannot be decoded. The record then has only its origin. */
  readonly undecodable: KafkaError | undefined;
  /** Queues the final acknowledgement in the session that holds the lock. Only the first call has an effect. */
  readonly acknowledge: (type: number, delayMs?: number) => void;
  isStarted = false;
  /** Set when the worker no longer holds the lock. */
  isEnded = false;
  #controller: AbortController | undefined;

  constructor(parts: Pick<Job, 'record' | 'delivery' | 'undecodable'>, acknowledge: Job['acknowledge']) {
    this.record = parts.record;
    this.offset = Number(parts.record.offset);
    this.delivery = parts.delivery;
    this.undecodable = parts.undecodable;
    this.acknowledge = acknowledge;
  }

  /** Created on demand, because a signal costs more than the rest of an empty job. */
  get controller(): AbortController {
    this.#controller ??= new AbortController();
    return this.#controller;
  }

  toString(): string {
    return `the job at offset ${this.offset} of ${this.record.topic}-${this.record.partition}`;
  }
}

/** `signal` is an own property, so that copies have it. All contexts share one getter, which is faster. */
export class JobContext implements HandlerContext {
  static readonly #signal = {
    enumerable: true,
    get(this: JobContext): AbortSignal {
      return this.#job.controller.signal;
    },
  };
  readonly attempt: number;
  declare readonly signal: AbortSignal;
  readonly #job: Job;

  constructor(job: Job) {
    this.attempt = job.delivery.deliveryCount;
    this.#job = job;
    Object.defineProperty(this, 'signal', JobContext.#signal);
  }
}
