import type { Logger } from '@naru/observability';
import { IsolatedError } from '../response-source.ts';
import type { ErrorHandler } from './kafka-api.ts';

/** Logs an exception from a handler that indicates a bug. The connection is closed after every exception. */
export function unexpected(logger: Logger): ErrorHandler {
  return (error, api) => {
    if (error instanceof IsolatedError) return error.message;
    logger.error({ err: error, api }, 'request handler failed unexpectedly');
    return undefined;
  };
}
