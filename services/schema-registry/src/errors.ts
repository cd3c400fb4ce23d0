import { identifyErrors } from '@naru/runtime';

/** A request to the registry has failed. The record that caused the request may be valid. */
export class SchemaRegistryError extends Error {
  override readonly name = 'SchemaRegistryError';
  /** The HTTP status, or undefined if no response has arrived. */
  readonly status: number | undefined;
  /** The `error_code` of the response, such as 40401 for an unknown subject. */
  readonly errorCode: number | undefined;
  /** The failure is transient, so the same call may succeed later. */
  readonly retriable: boolean;

  constructor(message: string, options: { status?: number; errorCode?: number; cause?: unknown } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    const { status, errorCode } = options;
    this.status = status;
    this.errorCode = errorCode;
    this.retriable = status === undefined || status >= 500 || status === 408 || status === 429;
  }
}

/** A schema is invalid, or a value or a record does not match its schema. Repeating the call does not help. */
export class SchemaError extends Error {
  override readonly name = 'SchemaError';
}

/** Runs `action`, and reports its failure as a `SchemaError` whose message begins with `subject`. */
export function asSchemaError<T>(subject: string, action: () => T): T {
  try {
    return action();
  } catch (cause) {
    throw new SchemaError(`${subject}: ${(cause as Error).message}`, { cause });
  }
}

identifyErrors('schema-registry', { SchemaRegistryError, SchemaError });
