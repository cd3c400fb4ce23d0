import type { OffsetToCommit } from '../../committed-offset.ts';
import type { ProducerRecord, RecordMetadata } from '../../producer-record.ts';
import type { SendOptions } from '../producer-options.ts';
import type { SendCallback } from '../send-callback.ts';
import type { GroupOfOffsets } from './group-of-offsets.ts';

/** The producer's calls for one transaction. */
export interface TransactionParts<K, V> {
  readonly timeoutMs: number;
  readonly send: (record: ProducerRecord<K, V>, options: SendOptions | undefined) => Promise<RecordMetadata>;
  readonly offer: (record: ProducerRecord<K, V>, callback: SendCallback) => boolean;
  readonly sendMany: (
    records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>,
    surplus: unknown,
  ) => Promise<RecordMetadata[]>;
  readonly sendOffsets: (offsets: readonly OffsetToCommit[], group: GroupOfOffsets) => Promise<void>;
  readonly commit: () => Promise<void>;
  readonly abort: () => Promise<void>;
  readonly isActive: () => boolean;
}

/**
 * An open transaction, which commits records in any number of partitions and offsets of consumer groups atomically.
 * `Producer.transaction` creates it.
 *
 * Sends need not be awaited. A commit waits for all records and offsets, and fails if any of them has failed.
 */
export class Transaction<K = Uint8Array | string, V = Uint8Array | string> {
  /** The `transaction.timeout.ms` after which the brokers abort the transaction. */
  readonly timeoutMs: number;
  /** Whether `commit` or `abort` has been called. @internal */
  isEndRequested = false;
  /** A commit that has not settled yet. @internal */
  pendingCommit: Promise<void> | undefined;
  readonly #parts: TransactionParts<K, V>;

  /** @internal Created by `Producer.transaction`. */
  constructor(parts: TransactionParts<K, V>) {
    this.timeoutMs = parts.timeoutMs;
    this.#parts = parts;
  }

  /** Adds a record, as `Producer.send` with a callback does. */
  send(record: ProducerRecord<K, V>, callback: SendCallback): boolean;
  /**
   * Adds a record. Resolves when the brokers have acknowledged the record. Consumers with `read_committed` see it after
   * the commit.
   */
  send(record: ProducerRecord<K, V>, options?: Pick<SendOptions, 'timeoutMs'>): Promise<RecordMetadata>;
  send(record: ProducerRecord<K, V>, how?: SendCallback | SendOptions): boolean | Promise<RecordMetadata> {
    return typeof how === 'function' ? this.#parts.offer(record, how) : handled(this.#parts.send(record, how));
  }

  /** Adds records, as `Producer.sendMany` does. */
  sendMany(records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>): Promise<RecordMetadata[]>;
  sendMany(
    records: Iterable<ProducerRecord<K, V>> | AsyncIterable<ProducerRecord<K, V>>,
    surplus?: unknown,
  ): Promise<RecordMetadata[]> {
    return handled(this.#parts.sendMany(records, surplus));
  }

  /**
   * Adds offsets of a consumer group. Each offset is that of the next record to read. If `group` is
   * `consumer.groupMetadata()` and the partitions now belong to another member, the call fails with
   * `CommitFailedError`.
   */
  sendOffsets(offsets: readonly OffsetToCommit[], group: GroupOfOffsets): Promise<void> {
    return handled(this.#parts.sendOffsets(offsets, group));
  }

  /** See `Producer.commitTransaction`. Not needed in the function of `Producer.transaction`. */
  commit(): Promise<void> {
    this.isEndRequested = true;
    const committed = this.#parts.commit().finally(() => {
      if (this.pendingCommit === committed) this.pendingCommit = undefined;
    });
    this.pendingCommit ??= committed;
    return committed;
  }

  /** See `Producer.abortTransaction`. */
  abort(): Promise<void> {
    this.isEndRequested = true;
    return this.#parts.abort();
  }

  /** Whether records can still be added. */
  isActive(): boolean {
    return this.#parts.isActive();
  }
}

/**
 * The commit reports any error that the application does not handle here, so the rejection must not crash the process.
 */
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}
