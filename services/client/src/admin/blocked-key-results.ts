import type { ConsumerRecord } from '../consumer-record.ts';
import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { AdminCallOptions } from './admin-options.ts';

/** The options of `listBlockedKeys`. */
export interface ListBlockedKeysOptions extends AdminCallOptions {
  /** Only the keys of this topic. */
  readonly topic?: string | undefined;
  /** The maximum number of keys, up to 100. Default: 20. */
  readonly limit?: number | undefined;
  /** Also reads the keys and the blocking records, of all or of the selected topics. Needs permission to read them. */
  readonly includeRecords?: boolean | ((topic: string) => boolean) | undefined;
}

/** The result of `listBlockedKeys`. */
export interface BlockedKeyList {
  /** The key with the most waiting jobs is the first. */
  readonly keys: readonly BlockedKey[];
  /** The jobs that are known to wait, including those of the keys beyond the limit. */
  readonly waiting: number;
  /** Whether any partition orders its jobs by key. Undefined if that depends on a partition of a gap. */
  readonly isOrdered: boolean | undefined;
  /** The partitions whose keys may be missing. Without gaps, the list is exact. */
  readonly gaps: readonly BlockedKeyGap[];
}

/** A key of an ordered share group whose jobs wait for an earlier one. */
export interface BlockedKey extends TopicPartition {
  /** Only with `includeRecords`. Undefined if no record with this key could be read. */
  readonly key: Uint8Array | undefined;
  /** The number of jobs behind the blocking one. */
  readonly waiting: number;
  /** Whether the leader has yet to read jobs of this partition, which may have the same key. */
  readonly isLowerBound: boolean;
  readonly job: BlockingJob;
  /** Why the records could not be read, such as a missing permission. */
  readonly recordError: KafkaError | undefined;
}

/** The first unfinished job of a key. */
export interface BlockingJob {
  readonly offset: bigint;
  /**
   * A `ready` job waits for a member, and a `finishing` one for the replication of its end. A job that is postponed
   * after a failure is `awaiting-retry`.
   */
  readonly state: 'ready' | 'running' | 'postponed' | 'awaiting-retry' | 'awaiting-letter' | 'finishing';
  /** Includes a running delivery, but no postponed one. */
  readonly deliveryCount: number;
  /** The member that holds the job. */
  readonly memberId: string | undefined;
  /** The end of the job's delay, in milliseconds since the epoch. */
  readonly nextAttemptAt: number | undefined;
  /** Only with `includeRecords`. Undefined if the record has been removed from the topic or cannot be read. */
  readonly record: ConsumerRecord | undefined;
}

/** Partitions whose keys are not known, or only in part, for the same reason. */
export interface BlockedKeyGap {
  /**
   * - `unread`: the leader reads keys only while a member wants more jobs, and a new leader reads them again.
   * - `limit`: the leader cannot look further ahead, or too many jobs are unfinished.
   * - `idle`: no member fetches from the leader.
   * - `error`: the leader is not available.
   */
  readonly reason: 'unread' | 'limit' | 'idle' | 'error';
  readonly partitions: readonly TopicPartition[];
  /** A sentence for an operator. */
  readonly message: string;
  readonly error: KafkaError | undefined;
}
