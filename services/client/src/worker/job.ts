import type { shares } from '@naru/rpc';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import type { KafkaError } from '../errors.ts';

/** The types of `ShareAcknowledgement`. Kafka's protocol lacks the last two. */
export const ackTypes = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4, return: 5, deadLettered: 6 } as const;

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
