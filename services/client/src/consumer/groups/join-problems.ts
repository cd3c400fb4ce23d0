import { errorCodes } from '@naru/kafka-protocol';
import type { ProblemOptions } from '../../cluster/ongoing-problems.ts';
import type { KafkaError } from '../../errors.ts';

/** The first group of a cluster waits until the offsets topic has been created and its partitions are loaded. */
const coordinatorStartMs = 10_000;

const startingCodes: ReadonlySet<number> = new Set([
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.NOT_COORDINATOR,
]);

/** Determines when a failed join is logged. A coordinator that is starting is normal, and `health()` reports it. */
export function joinProblemOptions(error: KafkaError): ProblemOptions {
  return startingCodes.has(error.code) ? { logAfterMs: coordinatorStartMs } : {};
}
