import type { ProcessingError } from '../errors.ts';
import type { StreamRecord } from '../record.ts';
import type { SourceRecord } from './record-queue.ts';

/** A failure to read, process or write a record. */
export interface Failure {
  /** Its `cause` is the original error. */
  readonly error: ProcessingError;
  /** Name of the operator, as in `describe()`. */
  readonly operator: string;
  readonly taskId: string;
  /** The source record. Undefined in a scheduled function. Downstream of a cache, it has no key or value. */
  readonly source: SourceRecord | undefined;
  /** The record that the operator received. Undefined if the record exists only in serialized form. */
  readonly record: StreamRecord<unknown, unknown> | undefined;
}

/** The action to take on a failure, or a function that chooses the action for each failure. */
export type FailurePolicy<Action extends string = 'skip' | 'fail'> = Action | ((failure: Failure) => Action);

/** The handling of records that fail. Default: `fail`, or `skip` if a `deadLetter` topic is set. */
export interface ErrorHandlers {
  /** Applies when a record cannot be deserialized or has an invalid timestamp. */
  readonly onDeserializationError?: FailurePolicy | undefined;
  /** Applies when a function throws or its promise rejects. */
  readonly onProcessingError?: FailurePolicy | undefined;
  /** Applies when a result cannot be serialized or is rejected. `retry` reprocesses from the last commit. */
  readonly onProductionError?: FailurePolicy<'skip' | 'fail' | 'retry'> | undefined;
  /** The dead-letter topic. It receives the skipped source records, with headers that describe the error. */
  readonly deadLetter?: string | undefined;
}
