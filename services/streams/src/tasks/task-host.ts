import type { SerializeContext } from '@naru/client';
import type { Lifetime } from '@naru/client/internal';
import type { ErrorHandlers } from './failures.ts';
import type { SourceRecord } from './record-queue.ts';

/** A record that a task writes. */
export interface ProducedRecord {
  readonly topic: string;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly timestamp: number;
  readonly headers: SerializeContext['headers'];
}

/** A record that has not been passed to the producer yet. */
export interface TaskRecord extends ProducedRecord {
  /** Whether the record was written by a sink, by a store, or as the dead letter of a failed operator. */
  readonly kind: 'result' | 'change' | 'dead-letter';
  /** The name of that operator or store. */
  readonly writer: string;
  /** The source record that produced this record. */
  readonly origin: SourceRecord | undefined;
  /** Chooses a partition, given the partition count. If undefined, the producer partitions by key. */
  readonly partitionOf: ((partitions: number) => number | undefined) | undefined;
}

/** A topic whose readers merge the records of all writing tasks by time. */
export interface MergedTopic {
  readonly name: string;
  /** The sub-topologies that write the topic. */
  readonly writers: readonly number[];
  /** See `earlier/inflated-headers.ts`. */
  readonly mayBeInflated: boolean;
  /** Whether the records of an input topic of the writers can reach this topic. */
  isFedBy(input: string): boolean;
  /** Whether the readers wait for an input topic of the writers. */
  awaits(input: string): boolean;
}

/** The services that a task needs from its thread or test driver. */
export interface TaskHost {
  readonly applicationId: string;
  readonly taskId: string;
  readonly handlers: ErrorHandlers;
  /** In milliseconds, or -1 for no limit. By default, the limit depends on the operators. */
  readonly maxTimestampAhead?: number | undefined;
  readonly mergedTopics?: ReadonlyMap<string, MergedTopic>;
  /** Set if a record that is far ahead, and that a filter drops, is processed before its turn. */
  readonly preview?: { isWhole(topic: string): boolean } | undefined;
  /** Whether long work must pause. The host then gives the task another turn. */
  readonly isTurnOver?: () => boolean;
  /** The same for work between promises, which resumes in a later turn of the event loop. */
  readonly turnIfDue?: () => Promise<void> | undefined;
  readonly lifetime?: Lifetime;
  /** Whether the offsets of a task may go back to records that have had some of their effects. */
  readonly mayRewind?: boolean;
  /** Accepts a record for a topic without blocking. */
  send(record: TaskRecord): void;
  /** Undefined if there is no global store with this name. */
  globalStore(name: string): unknown;
  /** The wall clock, in milliseconds since the epoch. */
  now(): number;
  /** Signals that a promise has settled, so that the task can continue. */
  wake(): void;
  warn(fields: object, message: string): void;
}
