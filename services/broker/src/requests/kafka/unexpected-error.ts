import type { Logger } from '@naru/observability';

/** Logs an exception of a handler, which is a bug. The connection is closed then. */
export function unexpected(logger: Logger): (error: unknown, name: string) => undefined {
  return (error, api) => {
    logger.error({ err: error, api }, 'request handler failed unexpectedly');
  };
}
