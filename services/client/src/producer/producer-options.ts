import type { KafkaError } from '../errors.ts';

/** Options of `send`. */
export interface SendOptions {
  /** Cancels the record while it is waiting for buffer memory or metadata. A later abort has no effect. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Time limit in milliseconds, after which the call throws a `TimeoutError`. Its `outcome` is `indefinite`, because
   * the producer keeps trying to deliver the record. Only a record that is still waiting for buffer memory or metadata
   * is cancelled, and has the outcome `definite`. It must be a positive number.
   */
  readonly timeoutMs?: number | undefined;
}

/** The state of a producer. */
export interface ProducerHealth {
  /**
   * `waiting` means that the producer is retrying because of a problem. `failed` means that `error` has stopped the
   * producer.
   */
  readonly status: 'ready' | 'waiting' | 'failed' | 'closed';
  /**
   * The problem that the producer is retrying, such as unreachable brokers, a missing topic or rejected writes.
   * Undefined if there is no problem.
   */
  readonly reason: string | undefined;
  /** The fatal error that ended the producer. */
  readonly error: KafkaError | undefined;
}
