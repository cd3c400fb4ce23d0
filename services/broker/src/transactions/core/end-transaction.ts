import { answer, type Decision, refuse, wait } from './decision.ts';
import { fencing } from './fencing.ts';
import {
  clientOf,
  epochMax,
  isEnding,
  isSame,
  type Producer,
  type Transaction,
  type TransactionProtocol,
} from './transaction.ts';

export interface EndTransaction {
  readonly producer: Producer;
  readonly isCommit: boolean;
  readonly protocol: TransactionProtocol;
}

/** Commits or aborts. The response is the producer id and epoch for the next transaction. See rows 44, 46. */
export function endTransaction(
  current: Transaction | undefined,
  request: EndTransaction,
  nowMs: number,
  newProducerId: number | undefined,
): Decision<Producer> {
  if (current === undefined) return refuse('INVALID_PRODUCER_ID_MAPPING');
  if (request.protocol === 1) return endInFirstProtocol(current, request, nowMs);
  if (isSame(request.producer, current.previous)) return endRetried(current, request, nowMs, newProducerId);
  const error = fencing(current, request.producer);
  if (error !== undefined) return refuse(error);
  if (isEnding(current)) return wait;
  const isOngoing = current.status === 'ongoing';
  // A producer can abort without knowing whether its first records have begun a transaction.
  if (!isOngoing && request.isCommit) return refuse('INVALID_TXN_STATE');
  const { producer } = current;
  const needsId = producer.epoch >= epochMax;
  if (needsId && newProducerId === undefined) return { kind: 'take-producer-id' };
  const next: Transaction = {
    ...current,
    producer: { id: producer.id, epoch: producer.epoch + 1 },
    previous: producer,
    nextProducerId: needsId ? newProducerId : undefined,
    status: request.isCommit ? 'prepare-commit' : 'prepare-abort',
    updatedMs: nowMs,
    protocol: 2,
  };
  return { kind: 'write', next: isOngoing ? next : completed(next, nowMs), answer: clientOf(next) };
}

/**
 * The epoch stays the same across many transactions, so a retry is indistinguishable from a request for a later
 * transaction. The request succeeds if the last transaction had the same outcome.
 */
function endInFirstProtocol(
  current: Transaction,
  { producer, isCommit }: EndTransaction,
  nowMs: number,
): Decision<Producer> {
  const error = fencing(current, producer);
  if (error !== undefined) return refuse(error);
  if (current.ending !== undefined) return wait;
  if (current.status === 'ongoing') {
    const status = isCommit ? 'prepare-commit' : 'prepare-abort';
    const next = { ...current, status, previous: undefined, updatedMs: nowMs, protocol: 1 } as const;
    return { kind: 'write', next, answer: producer };
  }
  return hasEnded(current, isCommit) ? answer(producer) : refuse('INVALID_TXN_STATE');
}

/** The outcome of the transaction is already decided, by an earlier attempt of this request or by a timeout. */
function endRetried(
  current: Transaction,
  { isCommit }: EndTransaction,
  nowMs: number,
  newProducerId: number | undefined,
): Decision<Producer> {
  if (current.status === 'empty') return refuse('PRODUCER_FENCED');
  const conflict = { error: 'INVALID_TXN_STATE', isAborted: isCommit } as const;
  if (!hasEnded(current, isCommit)) return { kind: 'answer', answer: conflict };
  if (clientOf(current).epoch <= epochMax) return answer(clientOf(current));
  // The coordinator's abort has used the reserved epoch, which no client may receive.
  if (isEnding(current)) return wait;
  if (newProducerId === undefined) return { kind: 'take-producer-id' };
  const producer = { id: newProducerId, epoch: 0 };
  return { kind: 'write', next: { ...current, producer, updatedMs: nowMs }, answer: producer };
}

function hasEnded({ status }: Transaction, isCommit: boolean): boolean {
  return isCommit
    ? status === 'prepare-commit' || status === 'complete-commit'
    : status === 'prepare-abort' || status === 'complete-abort';
}

/**
 * The coordinator aborts an ongoing transaction, because it timed out or another producer claimed the transactional id.
 * The new epoch fences the old producer. `by` is set if that producer may obtain the new epoch and continue.
 */
export function aborted(current: Transaction, nowMs: number, by?: Producer): Transaction {
  const { id, epoch } = current.producer;
  return { ...current, producer: { id, epoch: epoch + 1 }, previous: by, status: 'prepare-abort', updatedMs: nowMs };
}

/** The state after all markers of a prepared transaction are written. */
export function completed(current: Transaction, nowMs: number): Transaction {
  return {
    ...current,
    producer: clientOf(current),
    nextProducerId: undefined,
    status: current.status === 'prepare-commit' ? 'complete-commit' : 'complete-abort',
    topics: [],
    updatedMs: nowMs,
  };
}
