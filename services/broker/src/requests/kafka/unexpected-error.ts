import type { Logger } from '@naru/observability';

/** Logs an exception from a handler, which indicates a bug. The connection is then closed. */
export function unexpected(logger: Logger): (error: unknown, name: string) => undefined {
  return (error, api) => {
    logger.error({ err: error, api }, 'request handler failed unexpectedly');
  };
}
