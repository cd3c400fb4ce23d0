import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { Transaction } from './transaction.ts';

export interface Refused {
  readonly error: KafkaErrorName;
  /** The cause, if the error code does not identify it. */
  readonly message?: string;
  /** A commit was rejected because its transaction has been aborted, for example after a timeout. */
  readonly isAborted?: boolean;
}

/**
 * The coordinator's action for a request, decided from the replicated state of the transactional id. The state changes
 * only through records, so the response to a change is sent when the change is replicated.
 */
export type Decision<Answer> =
  | { readonly kind: 'answer'; readonly answer: Answer | Refused }
  /** Writes `next`. If there is no response, decides again from the new state. */
  | { readonly kind: 'write'; readonly next: Transaction; readonly answer?: Answer }
  /** The markers of the previous transaction are still being written. Decides again when the state has changed. */
  | { readonly kind: 'wait' }
  /** Decides again with a new producer id. */
  | { readonly kind: 'take-producer-id' };

export const wait = { kind: 'wait' } as const;

export function refuse(error: KafkaErrorName): { readonly kind: 'answer'; readonly answer: Refused } {
  return { kind: 'answer', answer: { error } };
}

export function answer<Answer>(value: Answer): { readonly kind: 'answer'; readonly answer: Answer } {
  return { kind: 'answer', answer: value };
}
