import type { KafkaErrorName } from '@naru/kafka-protocol';
import { answer, type Decision, refuse, wait } from './decision.ts';
import { fencing } from './fencing.ts';
import {
  isEnding,
  isPrepared,
  type Producer,
  type Transaction,
  type TransactionProtocol,
  type TransactionTopic,
  withTopics,
} from './transaction.ts';

export interface AddPartitions {
  readonly producer: Producer;
  readonly topics: readonly TransactionTopic[];
  readonly protocol: TransactionProtocol;
}

/**
 * Registers partitions before their first records. The first registration begins the transaction. If each transaction
 * has its own epoch, the record is written while the markers of the previous transaction are in flight. The response
 * still waits for those markers, so that in each log the marker precedes the records of the next transaction.
 */
export function addPartitions(
  current: Transaction | undefined,
  { producer, topics, protocol }: AddPartitions,
  nowMs: number,
): Decision<true> {
  const error = fencing(current, producer);
  if (current === undefined || error !== undefined) return refuse(error ?? 'INVALID_PRODUCER_ID_MAPPING');
  const hasOwnEpoch = protocol === 2 && current.protocol === 2 && current.nextProducerId === undefined;
  if (isPrepared(current) && !hasOwnEpoch) return wait;
  const isOngoing = current.status === 'ongoing';
  const ending = isPrepared(current) ? current : current.ending;
  const all = withTopics(isOngoing ? current.topics : [], topics);
  if (all === undefined && isOngoing) return ending === undefined ? answer(true) : wait;
  const startedMs = isOngoing ? current.startedMs : nowMs;
  const begun = { status: 'ongoing', topics: all ?? [], previous: undefined, protocol, startedMs, ending } as const;
  const next = { ...current, ...begun, updatedMs: nowMs };
  return ending === undefined ? { kind: 'write', next, answer: true } : { kind: 'write', next };
}

/**
 * Checks whether a leader may append a producer's first records, which requires that the markers will reach this
 * partition (KIP-890).
 */
export function isInTransaction(
  current: Transaction | undefined,
  { producer, topics }: Pick<AddPartitions, 'producer' | 'topics'>,
): KafkaErrorName | undefined {
  const error = fencing(current, producer);
  if (current === undefined || error !== undefined) return error ?? 'INVALID_PRODUCER_ID_MAPPING';
  if (isEnding(current)) return 'CONCURRENT_TRANSACTIONS';
  const isRegistered = current.status === 'ongoing' && withTopics(current.topics, topics) === undefined;
  return isRegistered ? undefined : 'TRANSACTION_ABORTABLE';
}
