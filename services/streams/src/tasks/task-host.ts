import type { SerializeContext } from '@naru/client';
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

/** A record on its way to the producer. */
export interface TaskRecord extends ProducedRecord {
  /** What has written it: a sink, a store, or the operator at which a dead letter has failed. */
  readonly kind: 'result' | 'change' | 'dead-letter';
  /** The name of that operator or store. */
  readonly writer: string;
  /** The record that it follows from. */
  readonly origin: SourceRecord | undefined;
  /** Chooses one of so many partitions. Undefined: the producer does, by the key. */
  readonly partitionOf: ((partitions: number) => number | undefined) | undefined;
}

/** What a task needs from the place where it runs. */
export interface TaskHost {
  readonly applicationId: string;
  readonly taskId: string;
  readonly handlers: ErrorHandlers;
  /** Takes a record for a topic, without waiting. */
  send(record: TaskRecord): void;
  /** Undefined if there is no global store with this name. */
  globalStore(name: string): unknown;
  /** The wall clock, in milliseconds since the epoch. */
  now(): number;
  /** A promise has settled: the task can go on. */
  wake(): void;
  warn(fields: object, message: string): void;
}
