/** The base class of Connect's errors. A task that throws an error fails, and the worker restarts it. */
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
