import type { KafkaErrorName } from '@naru/kafka-protocol';

/** The reason why a change is rejected: a Kafka error and a message for the user. */
export interface Refusal {
  readonly ok: false;
  readonly error: KafkaErrorName;
  readonly message: string;
}

export function refuse(error: KafkaErrorName, message: string): Refusal {
  return { ok: false, error, message };
}
