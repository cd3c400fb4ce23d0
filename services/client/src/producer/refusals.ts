import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import {
  InvalidProducerEpochError,
  InvalidRecordError,
  type KafkaError,
  OutOfOrderSequenceError,
  UnknownProducerIdError,
} from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { PartitionQueue } from './accumulator.ts';
import type { FlightResult } from './flights.ts';
import type { ProducerBatch } from './producer-batch.ts';

/** A duplicate is in the log, even if the broker no longer knows its offset (row 42). */
export function isSuccess(errorCode: number): boolean {
  return errorCode === errorCodes.NONE || errorCode === errorCodes.DUPLICATE_SEQUENCE_NUMBER;
}

export function mayHaveAppended(result: FlightResult): boolean {
  if (result.error !== undefined) return result.error.outcome === 'indefinite';
  const { errorCode = -1, appended = false } = result.response ?? {};
  return appended || isSuccess(errorCode) || errorFromCode(errorCode, '').outcome === 'indefinite';
}

/**
 * Whether the error must stop the producer. A sequence gap that none of this producer's batches explains means that
 * acknowledged records are missing from the log. A stale epoch means that another producer uses the same producer id.
 * Continuing would hide either problem.
 */
export function isFatal(error: KafkaError, { sequence }: PartitionQueue): boolean {
  if (sequence === undefined) return false;
  if (error instanceof InvalidProducerEpochError) return true;
  return (
    error instanceof OutOfOrderSequenceError &&
    !(error instanceof UnknownProducerIdError) &&
    !sequence.hasUnknownOutcome
  );
}

export function asIndefinite(batch: ProducerBatch, cause: KafkaError): KafkaError {
  const { topic, partition } = batch.settings;
  const { message, code, broker } = cause;
  const context = { topic, partition, broker, code, outcome: 'indefinite', cause } as const;
  return new (cause.constructor as typeof KafkaError)(message, context);
}

/**
 * Whether records can be removed from the batch. The later records would receive different sequence numbers, so a
 * broker would not recognize them as duplicates if an earlier attempt has reached the log (C4).
 */
export function canRemoveRecords(batch: ProducerBatch): boolean {
  return !batch.mayBeAppended || batch.numbering === undefined;
}

/**
 * The errors of the records that a response names as invalid (KIP-467), by batch and by index in the batch. The
 * response counts the records of all batches of the request together.
 */
export function invalidRecordsOf(
  batches: readonly ProducerBatch[],
  named: readonly broker.BadRecord[],
  { message: general, topic, partition, code }: KafkaError,
): Map<ProducerBatch, Map<number, KafkaError>> {
  const found = new Map<ProducerBatch, Map<number, KafkaError>>();
  let first = 0;
  for (const batch of batches) {
    const errors = new Map<number, KafkaError>();
    for (const { index, message } of named) {
      if (index < first || index >= first + batch.recordsCount) continue;
      const text = general.includes(message) ? general : `${message} (${general})`;
      errors.set(index - first, new InvalidRecordError(text, { topic, partition, code }));
    }
    if (errors.size > 0 && !batch.isSettled && canRemoveRecords(batch)) found.set(batch, errors);
    first += batch.recordsCount;
  }
  return found;
}
