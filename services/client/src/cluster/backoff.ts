import { errorCodes } from '@naru/kafka-protocol';
import { backoffMs, type Random } from '@naru/runtime';
import { DisconnectError, type KafkaError } from '../errors.ts';

/** Share by which a pause varies, so that clients that failed together do not retry together. */
const jitter = 0.2;

/**
 * Returns the pause in milliseconds before retry number `attempt`, counted from 1. It doubles from `firstMs` up to
 * `maxMs`, ± 20 % (KIP-580).
 */
export function jitteredBackoffMs(attempt: number, firstMs: number, maxMs: number, random: Random): number {
  // At least 1 ms, also with a backoff of 0: a call that fails immediately would keep the processor busy.
  const pause = Math.max(1, backoffMs(attempt - 1, firstMs, maxMs));
  return pause * (1 - jitter + 2 * jitter * random.nextFloat());
}

/** The errors that end as soon as another broker has taken over. */
const failoverCodes: ReadonlySet<number> = new Set([
  errorCodes.LEADER_NOT_AVAILABLE,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.KAFKA_STORAGE_ERROR,
  errorCodes.OFFSET_NOT_AVAILABLE,
  errorCodes.NOT_CONTROLLER,
  errorCodes.NOT_COORDINATOR,
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.CONCURRENT_TRANSACTIONS,
  errorCodes.UNSTABLE_OFFSET_COMMIT,
]);

/** With the default backoff, these retries cover the three seconds of a failover. */
const failoverRetries = 14;

/**
 * Returns the attempt whose pause applies after this error. During a failover, the pause stops growing for a while
 * after its first doubling, because it would otherwise add up to a second to the outage.
 */
export function backoffStep(attempt: number, error: KafkaError | undefined): number {
  const isFailover = error instanceof DisconnectError || (error !== undefined && failoverCodes.has(error.code));
  return isFailover ? Math.max(Math.min(attempt, 2), attempt - failoverRetries) : attempt;
}
