import type { ClientLogger } from './logger.ts';
import { catchIfPromise } from './thrown.ts';

/** A callback that fails usually does so for every call, so at most one failure is logged in this time. */
const logIntervalMs = 1_000;

/** Passes the result of a call to its callback, and never throws. */
export type Notifier<Failure, Result> = (
  callback: ((error: Failure, result: Result) => unknown) | undefined,
  error: Failure,
  result: Result,
) => void;

/**
 * The rule for the callbacks of calls that return no promise. What such a callback throws or rejects with after it has
 * received an error becomes an uncaught exception. After a success, it is logged with `message`.
 */
export function notifier<Failure, Result>(
  logger: ClientLogger,
  nowMs: () => number,
  message: string,
): Notifier<Failure, Result> {
  let failures = 0;
  let loggedMs = Number.NEGATIVE_INFINITY;
  const onError = (err: unknown, received: Failure): void => {
    // The program asks to end rather than to continue after the failure, for example to a commit. A microtask comes
    // before the continuation of its `flush`, and after the callbacks of the other records.
    if (received !== null && received !== undefined) {
      queueMicrotask(() => {
        throw err;
      });
      return;
    }
    failures++;
    if (nowMs() < loggedMs + logIntervalMs) return;
    loggedMs = nowMs();
    logger.error({ err, failures }, message);
  };
  const watch = (returned: unknown, error: Failure): boolean =>
    catchIfPromise(returned, (thrown) => onError(thrown, error));
  return (callback, error, result) => {
    try {
      const returned = callback?.(error, result);
      if (returned !== undefined) watch(returned, error);
    } catch (thrown) {
      onError(thrown, error);
    }
  };
}
