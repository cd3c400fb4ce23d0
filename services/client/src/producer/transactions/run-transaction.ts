import { KafkaError } from '../../errors.ts';
import type { ClientLogger } from '../../logger.ts';
import type { Transaction } from './transaction.ts';

/** Commits when the function returns, and aborts when it throws. The function may also have ended the transaction. */
export async function runTransaction<K, V, Result>(
  transaction: Transaction<K, V>,
  work: (transaction: Transaction<K, V>) => Result | Promise<Result>,
  logger: ClientLogger,
): Promise<Result> {
  try {
    const result = await work(transaction);
    if (transaction.pendingCommit !== undefined) await transaction.pendingCommit;
    // If `close` or a fatal error has ended the transaction, the commit throws.
    if (transaction.isActive() || !transaction.isEndRequested) await transaction.commit();
    return result;
  } catch (error) {
    if (transaction.isActive()) await abortAfter(error, transaction, logger);
    throw error;
  }
}

async function abortAfter<K, V>(error: unknown, transaction: Transaction<K, V>, logger: ClientLogger): Promise<void> {
  try {
    await transaction.abort();
  } catch (failure) {
    // The reason why a record could not be written is more useful than the resulting error.
    if (error instanceof KafkaError && failure instanceof KafkaError && failure.fatal) throw failure;
    logger.warn(
      { err: failure },
      'the transaction was not aborted yet; the next transaction or the brokers will abort it',
    );
  }
}
