import type { ClientSends } from '../client-sends.ts';
import type { OffsetToCommit } from '../committed-offset.ts';
import type { KafkaError } from '../errors.ts';
import type { Lifetime } from '../rules/lifetime.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { GuardedDeserializers } from './deserialization.ts';
import type { GroupAssignor } from './groups/assignors/assignor.ts';
import type { DeadLetterWriter } from './run-options.ts';

/** Options of `poll` and other calls that wait. */
export interface PollOptions {
  /** Aborting ends the wait, or the loop, by throwing the signal's reason. No record is lost. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `records` and `batches`. */
export interface LoopOptions extends PollOptions {
  /**
   * If a loop is left by `break` or an error, the next read returns its last record or batch again, unless it was
   * acknowledged or committed. `false` continues with the next record. Default: the option of the consumer.
   */
  readonly repeatUnfinished?: boolean | undefined;
}

/** Options of a consumer that determine when its records count as processed. */
export interface ReadingOptions {
  /**
   * With `explicit`, only records that were passed to `acknowledge` are committed, as a Node stream or RxJS requires.
   * Default: `implicit`, with which a record counts when the next one is requested or its handler has resolved.
   */
  readonly acknowledgementMode?: 'implicit' | 'explicit' | undefined;
  /**
   * Reading waits while this many records are not acknowledged, and fails if that lasts for `max.poll.interval.ms`;
   * default: 10,000.
   */
  readonly maxUnacknowledgedRecords?: number | undefined;
  /** The time for which a record may be the oldest unacknowledged one before it is reported; default: 30 s. */
  readonly acknowledgementWarningMs?: number | undefined;
  /**
   * The default for all loops. With explicit acknowledgements, the next read continues at the first unacknowledged
   * record of each partition. Default: true.
   */
  readonly repeatUnfinished?: boolean | undefined;
}

/** Options of `batches`. */
export interface BatchesOptions extends LoopOptions {
  /** Maximum number of records in one batch; default: `max.poll.records`. */
  readonly maxRecords?: number | undefined;
  /**
   * Also returns a batch without records when only transaction markers or aborted records have arrived, so that a loop
   * with `sendOffsets` can commit its `nextOffset()`; default: false.
   */
  readonly includeEmpty?: boolean | undefined;
}

/** An offset in a partition. */
export interface PartitionOffset extends TopicPartition {
  readonly offset: bigint;
}

/** Options of `commitSync` and `committed`. */
export interface CommitOptions {
  /** Time limit in milliseconds; default: `default.api.timeout.ms`. */
  readonly timeoutMs?: number | undefined;
}

/** Options of `close`. */
export interface ConsumerCloseOptions {
  /** Time limit in milliseconds for handlers, the last commit, the listener and leaving the group; default: 30 s. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Called when a commit completes. `error` is undefined if the offsets were committed. Whatever the callback throws or
 * rejects with after an error becomes an uncaught exception. After a success, it is logged.
 */
export type CommitCallback = (error: KafkaError | undefined, offsets: readonly OffsetToCommit[]) => void;

/** The parts of a consumer that are not settings. */
export interface ConsumerParts<K, V> {
  readonly lifetime: Lifetime;
  readonly sends: ClientSends;
  readonly reading: ReadingOptions;
  readonly deserializers: GuardedDeserializers<K, V>;
  /** Custom assignors, which `partition.assignment.strategy` can name. */
  readonly assignors?: readonly GroupAssignor[] | undefined;
  /** Returns a function that writes records that could not be processed to a topic. */
  readonly deadLetterTo: (topic: string) => DeadLetterWriter<K, V>;
}

/** The first record at or after a time. `offset` is undefined when there is none. */
export interface OffsetAtTime extends TopicPartition {
  readonly offset: bigint | undefined;
  readonly timestamp: number | undefined;
  readonly leaderEpoch: number | undefined;
}

/** The lag of a consumer in one partition. */
export interface PartitionLag extends TopicPartition {
  /**
   * Number of records between the position and the end of the partition; undefined until a fetch has returned the end.
   */
  readonly lag: bigint | undefined;
}
