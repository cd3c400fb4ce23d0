import type { KafkaErrorName } from '@naru/kafka-protocol';
import { ackTypes, type shares } from '@naru/rpc';

/** New records are not acquired while a share partition has this many unfinished offsets. */
export const unfinishedMax = 10_000;
export const delayMsMax = 12 * 3_600_000;
/** A share partition remembers this many dead jobs. Further ones evict those with low offsets. */
export const deadJobsMax = 100_000;

export type AckName = keyof typeof ackTypes;
export const ackNames: ReadonlyMap<number, AckName> = new Map(
  Object.entries(ackTypes).map(([name, type]) => [type, name as AckName]),
);

/** Locks are not stored, so such an acknowledgement is confirmed at once. */
export function changesOnlyLock({ type }: shares.ShareAcknowledgement): boolean {
  return type === ackTypes.renew || type === ackTypes.isolate;
}

/** The settings of a group that the leaders of its partitions apply. */
export interface ShareRules {
  readonly lockDurationMs: number;
  readonly deliveryCountLimit: number;
  readonly locksMax: number;
  readonly canRenew: boolean;
  readonly retryBackoffMs: number;
  readonly retryBackoffMaxMs: number;
  readonly deadLetterTopic: string | undefined;
  /** 0 is no limit. If it is undefined, a member can ask for 1. */
  readonly keyConcurrency?: number | undefined;
}

/** Numbers of offsets, for all share partitions of a broker. */
export class ShareCounters {
  acquired = 0;
  accepted = 0;
  released = 0;
  rejected = 0;
  renewed = 0;
  expired = 0;
  deadLetters = 0;
  /** Rejected or exhausted, and finished without a dead letter. */
  discarded = 0;
  lostToRetention = 0;
}

export interface ShareError {
  readonly error: KafkaErrorName;
  readonly message: string;
}

export function invalidRequest(message: string): ShareError {
  return { error: 'INVALID_REQUEST', message };
}

export const notAcquired: ShareError = {
  error: 'INVALID_RECORD_STATE',
  message: 'The member does not hold the record. Its lock may have expired, or it was already acknowledged.',
};

/** Checks what does not depend on the state of the partition. */
export function malformedAcknowledgement(acks: readonly shares.ShareAcknowledgement[]): ShareError | undefined {
  let previous = -1;
  for (const { firstOffset, lastOffset, type, delayMs = 0 } of acks) {
    // Kafka treats one shared offset as a second acknowledgement of that record.
    if (firstOffset === previous && previous >= 0) return notAcquired;
    if (firstOffset <= previous || lastOffset < firstOffset) {
      return invalidRequest('The acknowledged offsets must ascend from 0, and must not overlap.');
    }
    if (!ackNames.has(type)) return invalidRequest(`There is no acknowledgement type ${type}.`);
    if (delayMs < 0 || delayMs > delayMsMax) return invalidRequest('A delay must be between 0 and 12 hours.');
    previous = lastOffset;
  }
  return undefined;
}
