import type { TopicPartition } from '../../topic-partition.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import { applies, reads } from '../declared-call.ts';
import type { Outcomes } from '../outcomes.ts';
import type {
  PartitionProducers,
  TransactionDescription,
  TransactionFilter,
  TransactionListing,
  TransactionToAbort,
} from '../transaction-results.ts';

/** The calls of `Admin` for transactions and producers. */
export abstract class TransactionCalls {
  /** Lists the transactional ids that match the filters, or all transactional ids without filters, sorted by id. */
  listTransactions(options: AdminCallOptions & TransactionFilter = {}): Promise<TransactionListing[]> {
    const { calls, transactionAdmin } = partsOf(this);
    return calls.run(reads('listTransactions', 'states', 'producerIds', 'durationMs', 'pattern'), options, (limit) =>
      transactionAdmin.list(options, limit),
    );
  }

  /** Describes transactional ids with their open transactions, in the order of the ids. */
  describeTransactions(
    transactionalIds: readonly string[],
    options: AdminCallOptions = {},
  ): Outcomes<TransactionDescription> {
    const { calls, transactionAdmin } = partsOf(this);
    return calls.each(reads('describeTransactions'), options, (limit) =>
      transactionAdmin.describe(transactionalIds, limit),
    );
  }

  /**
   * Describes the idempotent and transactional producers that write to partitions. The request goes to the leader of
   * each partition, or to the replica on `brokerId`.
   */
  describeProducers(
    partitions: readonly TopicPartition[],
    options: AdminCallOptions & { readonly brokerId?: number | undefined } = {},
  ): Outcomes<PartitionProducers> {
    const { calls, transactionAdmin } = partsOf(this);
    return calls.each(reads('describeProducers', 'brokerId'), options, (limit) =>
      transactionAdmin.describeProducers(partitions, options, limit),
    );
  }

  /**
   * Aborts a transaction in one partition. Use this call only for a hanging transaction that no coordinator knows. Any
   * other transaction could still be committed in its remaining partitions.
   */
  abortTransaction(transaction: TransactionToAbort, options: AdminCallOptions = {}): Promise<void> {
    const { calls, transactionAdmin } = partsOf(this);
    return calls.run(applies('abortTransaction'), options, (limit) =>
      transactionAdmin.writeMarker(transaction, false, limit),
    );
  }

  /** Aborts the open transaction of a transactional id and fences its producer. */
  forceTerminateTransaction(transactionalId: string, options: AdminCallOptions = {}): Promise<void> {
    const { calls, transactionAdmin } = partsOf(this);
    return calls.run(applies('forceTerminateTransaction'), options, (limit) =>
      transactionAdmin.fence(transactionalId, limit),
    );
  }
}
