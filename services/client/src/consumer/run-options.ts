import type { ConsumerRecord } from '../consumer-record.ts';
import type { Producer } from '../producer/producer.ts';
import type { Transaction } from '../producer/transactions/transaction.ts';

/** How `run` retries a record whose handler failed. */
export interface RetryOptions {
  /** Maximum number of attempts, the first one included; default: 1. */
  readonly attempts?: number | undefined;
  /**
   * The backoff in milliseconds before the second attempt, which doubles with each attempt. Default:
   * `retry.backoff.ms`, up to `retry.backoff.max.ms`.
   */
  readonly backoffMs?: number | undefined;
}

/** Receives a record whose handler failed. The record counts as processed when the promise resolves. */
export type DeadLetterFunction<K, V> = (record: ConsumerRecord<K, V>, error: unknown) => Promise<unknown>;

/** Writes a record whose handler failed to a topic. `signal` ends the wait for a topic that is not available. */
export type DeadLetterWriter<K, V> = (
  record: ConsumerRecord<K, V>,
  error: unknown,
  signal: AbortSignal,
) => Promise<unknown>;

/** Options of `run`. */
export interface RunOptions<K, V> {
  /** Maximum number of handlers that run at the same time; default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * Determines whether the records of a partition (default) or the records of a key are handled sequentially. All
   * records without a key count as one key.
   */
  readonly orderBy?: 'partition' | 'key' | undefined;
  /** Retries of a failed handler; default: none. */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic or function that receives a record after all attempts have failed. Without it, `run` throws the handler's
   * error, and the next consumer of the partition reads the record again.
   */
  readonly deadLetter?: string | DeadLetterFunction<K, V> | null | undefined;
  /**
   * Aborting ends `run`, which waits for the running handlers, commits the offsets of processed records and resolves.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Options of `run` for exactly-once processing. The records that a handler sends through its transaction are committed
 * together with the offset of the input record.
 */
export interface ExactlyOnceOptions<PK, PV>
  extends Pick<RunOptions<never, never>, 'concurrency' | 'orderBy' | 'signal'> {
  /** The producer that writes the output. It requires a `transactional.id` that no other running producer uses. */
  readonly exactlyOnce: Producer<PK, PV>;
  /** Retries of a transaction in which a handler has failed; default: none. */
  readonly retry?: RetryOptions | undefined;
}

/** Passed to a handler together with the record. */
export interface HandlerContext {
  /** Number of this attempt, starting with 1. */
  readonly attempt: number;
  /**
   * Aborts when the partition is revoked, or when a worker's job loses its lock, times out or outlasts `close`. From
   * then on, another member may also process the record.
   */
  readonly signal: AbortSignal;
}

/** Passed to a handler of `run` with `exactlyOnce`. */
export interface TransactionalContext<PK, PV> extends HandlerContext {
  /** The transaction for the output. Sends need not be awaited, because the commit waits for them. */
  readonly transaction: Transaction<PK, PV>;
}

/** Processes one record of a transaction. If it throws, the transaction is aborted. */
export type TransactionalHandler<K, V, PK = unknown, PV = unknown> = (
  record: ConsumerRecord<K, V>,
  context: TransactionalContext<PK, PV>,
) => unknown;

/** Processes one record, which counts as processed when the promise resolves. */
export type RecordHandler<K, V> = (record: ConsumerRecord<K, V>, context: HandlerContext) => unknown;
