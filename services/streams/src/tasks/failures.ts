import type { ProcessingError } from '../errors.ts';
import type { StreamRecord } from '../record.ts';
import type { SourceRecord } from './record-queue.ts';

/** A record that cannot be read, processed or written. */
export interface Failure {
  /** Its `cause` is what was thrown. */
  readonly error: ProcessingError;
  /** Name of the operator, as in `describe()`. */
  readonly operator: string;
  readonly taskId: string;
  /** The record as it was read. Undefined for a scheduled function; without key and value after a cache. */
  readonly source: SourceRecord | undefined;
  /** The record as the operator got it; undefined if it exists only as bytes. */
  readonly record: StreamRecord<unknown, unknown> | undefined;
}

/** What to do about a failure, or a function that decides it for each. */
export type FailurePolicy<Action extends string = 'skip' | 'fail'> = Action | ((failure: Failure) => Action);

/** What happens to records that fail. Default: `fail`, or `skip` if there is a `deadLetter` topic. */
export interface ErrorHandlers {
  /** A record cannot be deserialized, or has no valid time. */
  readonly onDeserializationError?: FailurePolicy | undefined;
  /** A function throws, or its promise rejects. */
  readonly onProcessingError?: FailurePolicy | undefined;
  /** A result cannot be serialized or is refused. `retry` repeats the work since the last commit. */
  readonly onProductionError?: FailurePolicy<'skip' | 'fail' | 'retry'> | undefined;
  /** A topic for the skipped records, as they were read, with headers that name the error. */
  readonly deadLetter?: string | undefined;
}
