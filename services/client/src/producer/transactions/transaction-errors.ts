import { errorCodes } from '@naru/kafka-protocol';
import type { ProducerConfig } from '../../config.ts';
import {
  AuthenticationError,
  AuthorizationError,
  FatalTransactionError,
  type KafkaError,
  ProducerFencedError,
  UnsupportedVersionError,
} from '../../errors.ts';

/** Another producer has the transactional id, or the coordinator has ended the transaction. */
const fencing: ReadonlySet<number> = new Set([errorCodes.PRODUCER_FENCED, errorCodes.INVALID_PRODUCER_EPOCH]);

/** Errors of a write after which an abort would fail as well. All others leave the producer usable after an abort. */
const fatalWhenWriting: ReadonlySet<number> = new Set([
  errorCodes.PRODUCER_FENCED,
  errorCodes.INVALID_PRODUCER_ID_MAPPING,
  errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
]);

type Settings = Pick<ProducerConfig, 'transactional.id' | 'transaction.timeout.ms'>;

export function isFatalWrite({ code }: KafkaError): boolean {
  return fatalWhenWriting.has(code);
}

/**
 * Converts a non-retriable error from the transaction coordinator to the producer's fatal error. `isUnsure` is true if
 * an earlier attempt to commit may have succeeded.
 */
export function fatalAtCoordinator(cause: KafkaError, settings: Settings, isUnsure = false): KafkaError {
  const { code, broker } = cause;
  const context = { code, broker, cause, outcome: isUnsure ? 'indefinite' : 'definite' } as const;
  const end = isUnsure ? ' It is unknown whether the last transaction was committed.' : '';
  if (fencing.has(code)) return new ProducerFencedError(`${fencedReason(settings)}.${end}`, context);
  const isClear = cause instanceof AuthenticationError || cause instanceof AuthorizationError;
  if (isClear || cause instanceof UnsupportedVersionError) return cause;
  return new FatalTransactionError(`${reasonOf(cause, settings)}.${end}`, context);
}

/** Like `fatalAtCoordinator`. Kafka 4 rejects the commit of a transaction that has timed out with INVALID_TXN_STATE. */
export function fatalAtCommit(cause: KafkaError, settings: Settings, isUnsure: boolean): KafkaError {
  const { code, broker } = cause;
  if (code !== errorCodes.INVALID_TXN_STATE) return fatalAtCoordinator(cause, settings, isUnsure);
  const timeout = `transaction.timeout.ms (${settings['transaction.timeout.ms']})`;
  const message = `the coordinator has aborted the transaction, most likely because it was open for longer than ${timeout}; close this producer.`;
  return new ProducerFencedError(message, { code, broker, cause, outcome: isUnsure ? 'indefinite' : 'definite' });
}

function fencedReason(settings: Settings): string {
  const id = settings['transactional.id'];
  const timeout = `transaction.timeout.ms (${settings['transaction.timeout.ms']})`;
  return `another producer has taken over the transactional.id '${id}', or the transaction was open for longer than ${timeout}; close this producer`;
}

function reasonOf(cause: KafkaError, settings: Settings): string {
  const id = settings['transactional.id'];
  if (cause.code === errorCodes.INVALID_PRODUCER_ID_MAPPING) {
    return `the unused transactional.id '${id}' has expired, and another producer may have used it since; create another producer`;
  }
  if (cause.code === errorCodes.INVALID_TRANSACTION_TIMEOUT) {
    return `transaction.timeout.ms (${settings['transaction.timeout.ms']}) exceeds the brokers' transaction.max.timeout.ms`;
  }
  return `the transaction coordinator has rejected '${id}': ${cause.message}; create another producer`;
}
