import {
  CommitFailedError,
  FatalTransactionError,
  FencedMemberEpochError,
  IllegalGenerationError,
  InvalidProducerEpochError,
  InvalidRecordError,
  InvalidTransactionStateError,
  KafkaError,
  OutOfOrderSequenceError,
  ProducerFencedError,
  RebalanceInProgressError,
  StaleMemberEpochError,
  TransactionAbortableError,
  UnknownMemberIdError,
  UnknownTransactionEndError,
} from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { RetriedError } from '../tasks/failure-handling.ts';

const groupErrors = [
  CommitFailedError,
  RebalanceInProgressError,
  IllegalGenerationError,
  UnknownMemberIdError,
  FencedMemberEpochError,
  StaleMemberEpochError,
];

/** Errors that a new producer resolves. */
const producerErrors = [
  TransactionAbortableError,
  ProducerFencedError,
  InvalidProducerEpochError,
  InvalidTransactionStateError,
  OutOfOrderSequenceError,
  FatalTransactionError,
  UnknownTransactionEndError,
];

/** Whether the group changed while offsets were being committed. */
export function isGroupError(error: unknown): boolean {
  return groupErrors.some((kind) => error instanceof kind);
}

/** Whether reprocessing from the last commit can recover from an error. */
export function isRecoverable(error: unknown): boolean {
  if (!(error instanceof KafkaError)) return error instanceof RetriedError;
  if (error instanceof TransactionAbortableError && error.cause instanceof KafkaError)
    return isRecoverable(error.cause);
  if (error.code === errorCodes.INVALID_TRANSACTION_TIMEOUT) return false;
  // After an attempt with an unknown outcome, the producer fails the valid records of the batch as well.
  if (error instanceof InvalidRecordError) return error.outcome === 'indefinite';
  const isExpiredId = error.code === errorCodes.INVALID_PRODUCER_ID_MAPPING;
  return isGroupError(error) || isExpiredId || error.retriable || producerErrors.some((kind) => error instanceof kind);
}
