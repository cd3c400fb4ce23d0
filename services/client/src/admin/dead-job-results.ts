import type { ConsumerRecord } from '../consumer-record.ts';
import type { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { AdminCallOptions } from './admin-options.ts';

/** A record that a share group has rejected, or that has used up its deliveries. */
export interface DeadJob extends TopicPartition {
  readonly offset: bigint;
  /** A worker rejects a job after its last attempt. A job is exhausted when it reaches the group's delivery limit. */
  readonly cause: 'rejected' | 'exhausted';
  readonly deliveryCount: number;
  /** In milliseconds since the epoch, rounded down to a second. */
  readonly diedAt: number;
  /** Whether a worker or a broker has written a dead letter. */
  readonly hasLetter: boolean;
  /** Only with `includeRecords`. Undefined if the record has been removed from the topic or cannot be decoded. */
  readonly record: ConsumerRecord | undefined;
}

/** Selects dead jobs of a group. Without any of these options, all are selected. */
export interface DeadJobSelection extends AdminCallOptions {
  readonly topic?: string | undefined;
  /** Needs `topic`. */
  readonly partition?: number | undefined;
  /** Needs `topic` and `partition`. An empty list selects no job. */
  readonly offsets?: readonly bigint[] | undefined;
  /** Only the jobs that died in this second or later. */
  readonly since?: Date | number | undefined;
}

/** The options of `listDeadJobs`. */
export interface ListDeadJobsOptions extends DeadJobSelection {
  /** The last job of the previous page. */
  readonly after?: (TopicPartition & { readonly offset: bigint }) | undefined;
  /** The maximum number of jobs. Default: 1,000. */
  readonly limit?: number | undefined;
  /** Also reads the records, which needs permission to read their topics. */
  readonly includeRecords?: boolean | undefined;
}

/** The result of `retryDeadJobs` in one partition. */
export interface RetriedJobs extends TopicPartition {
  /** The jobs that have returned to the queue. After an error, further jobs may have returned. */
  readonly retried: number;
  /** The requested offsets at which the group has no selected dead job. */
  readonly notDead: readonly bigint[];
  readonly error: KafkaError | undefined;
}
