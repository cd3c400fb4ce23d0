import { identifyErrors } from '@naru/runtime';

/**
 * The base class of Connect's errors. An error that is neither a `RetriableError` nor a `DataError` is permanent: it
 * lasts until somebody corrects its cause. No record is skipped, and the task restarts unless that repeats its output.
 */
export class ConnectError extends Error {
  /** The name of the class. */
  override readonly name: string = 'ConnectError';
}

/** A transient failure. The worker repeats the call with the same records after a backoff. */
export class RetriableError extends ConnectError {
  /** The name of the class. */
  override readonly name: string = 'RetriableError';
}

/** A single record cannot be converted, transformed or written. `errors.tolerance` decides what happens to it. */
export class DataError extends ConnectError {
  /** The name of the class. */
  override readonly name: string = 'DataError';
}

identifyErrors('connect', { ConnectError, RetriableError, DataError });
