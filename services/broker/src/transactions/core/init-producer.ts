import { answer, type Decision, refuse, wait } from './decision.ts';
import { aborted } from './end-transaction.ts';
import { clientOf, epochMax, isEnding, isSame, type Producer, type Transaction } from './transaction.ts';

export interface InitProducer {
  /** The producer's current id and epoch (KIP-360), which must match the stored state. Undefined for a new producer. */
  readonly claim: Producer | undefined;
  readonly timeoutMs: number;
  /**
   * Treats a claim on an expired id as a new producer, as Kafka does. librdkafka recovers in this way after it has
   * aborted its transaction, and would retry a rejected request forever. No transaction is open and nobody is fenced.
   */
  readonly acceptsExpired?: boolean;
}

/**
 * Assigns a producer its id and epoch. Previous producers with this transactional id are fenced, and their open
 * transaction is aborted first.
 */
export function initProducer(
  current: Transaction | undefined,
  { claim, timeoutMs, acceptsExpired = false }: InitProducer,
  nowMs: number,
  newProducerId: number | undefined,
): Decision<Producer> {
  const begin = (producer: Producer): Decision<Producer> => {
    const previous = current && claim;
    const next = { ...blank, producer, previous, timeoutMs, updatedMs: nowMs, protocol: current?.protocol ?? 1 };
    return { kind: 'write', next, answer: producer };
  };
  const beginWithNewId = (): Decision<Producer> =>
    newProducerId === undefined ? { kind: 'take-producer-id' } : begin({ id: newProducerId, epoch: 0 });

  if (current === undefined) {
    if (acceptsExpired) return beginWithNewId();
    // The id has expired. Another producer may have had it since, so a claim proves nothing (KAFKA-18019).
    return claim === undefined ? beginWithNewId() : refuse('INVALID_PRODUCER_ID_MAPPING');
  }
  const client = clientOf(current);
  const isRepeated = claim !== undefined && isSame(claim, current.previous);
  if (claim !== undefined && !isRepeated && !isSame(claim, client)) return refuse('PRODUCER_FENCED');
  if (isEnding(current)) return wait;
  if (current.status === 'ongoing') return { kind: 'write', next: aborted(current, nowMs, claim) };
  if (isRepeated && client.epoch <= epochMax) return answer(client);
  return client.epoch >= epochMax ? beginWithNewId() : begin({ id: client.id, epoch: client.epoch + 1 });
}

const blank = { status: 'empty', nextProducerId: undefined, topics: [], startedMs: -1 } as const;
