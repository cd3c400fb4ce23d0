import type { KafkaError } from '../errors.ts';
import type { ClientLogger } from '../logger.ts';
import { catchIfPromise } from '../thrown.ts';
import type { RecordMetadata } from './producer-record.ts';

/**
 * Called once, with either the error or the metadata. If it throws the error that it has received, that becomes an
 * uncaught exception. Any other error is logged.
 */
export type SendCallback = (error: KafkaError | null, metadata: RecordMetadata | undefined) => void;

/** Calls the callback of a send, and never throws. @internal */
export type Notify = (callback: SendCallback | undefined, error: KafkaError | null, metadata?: RecordMetadata) => void;

/** A callback that fails usually does so for every record, so at most one failure is logged in this time. */
const logIntervalMs = 1_000;

/** @internal */
export function notifier(logger: ClientLogger, nowMs: () => number): Notify {
  let failures = 0;
  let loggedMs = Number.NEGATIVE_INFINITY;
  const onError = (err: unknown, received: KafkaError | null): void => {
    // With `if (error) throw error`, a program asks to end rather than to continue without the record.
    if (received !== null && err === received) {
      queueMicrotask(() => {
        throw err;
      });
      return;
    }
    failures++;
    if (nowMs() < loggedMs + logIntervalMs) return;
    loggedMs = nowMs();
    logger.error({ err, failures }, 'the callback of a send failed, which does not affect its record');
  };
  const watch = (result: unknown, error: KafkaError | null): boolean =>
    catchIfPromise(result, (thrown) => onError(thrown, error));
  return (callback, error, metadata) => {
    try {
      const result: unknown = callback?.(error, metadata);
      if (result !== undefined) watch(result, error);
    } catch (thrown) {
      onError(thrown, error);
    }
  };
}
