import type { KafkaErrorName } from '@naru/kafka-protocol';
import { clientOf, isSame, type Producer, type Transaction } from './transaction.ts';

/** The error for a request that is not from the current producer of its transactional id. */
export function fencing(current: Transaction | undefined, producer: Producer): KafkaErrorName | undefined {
  if (current === undefined) return 'INVALID_PRODUCER_ID_MAPPING';
  const client = clientOf(current);
  if (isSame(producer, client)) return undefined;
  return producer.id === client.id || producer.id === current.producer.id
    ? 'PRODUCER_FENCED'
    : 'INVALID_PRODUCER_ID_MAPPING';
}
