import type { TopicPartition } from '../topic-partition.ts';
import type { Admin } from './admin.ts';
import type { ActiveProducer, PartitionProducers, TransactionDescription } from './transaction-results.ts';

const partitionName = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

/** An open transaction, which blocks the `read_committed` consumers of a partition. @internal */
export interface OpenTransaction extends TopicPartition {
  readonly producer: ActiveProducer;
  readonly start: bigint;
}

/** Throws the error of the first partition that could not be described. @internal */
export function openTransactions(described: readonly PartitionProducers[]): readonly OpenTransaction[] {
  return described.flatMap(({ topic, partition, error, producers }) => {
    if (error !== undefined) throw error;
    return producers.flatMap((producer) => {
      const start = producer.transactionStart;
      return start === undefined ? [] : [{ topic, partition, producer, start }];
    });
  });
}

/**
 * Returns the coordinators' descriptions of these transactions, by partition and producer ID. A transaction that is
 * missing from the result is hanging: no coordinator will ever complete it. @internal
 */
export async function coordinated(
  admin: Admin,
  open: readonly OpenTransaction[],
): Promise<(transaction: OpenTransaction) => TransactionDescription | undefined> {
  const producerIds = [...new Set(open.map(({ producer }) => producer.producerId))];
  const listed = producerIds.length === 0 ? [] : await admin.listTransactions({ producerIds });
  const described = await admin.describeTransactions(listed.map(({ transactionalId }) => transactionalId)).settled();
  const known = new Map<string, TransactionDescription>();
  for (const one of described) {
    // A transactional ID that has expired since it was listed has no transaction.
    if (one.error !== undefined) continue;
    for (const partition of one.partitions) known.set(`${one.producerId} ${partitionName(partition)}`, one);
  }
  return ({ producer, ...partition }) => known.get(`${producer.producerId} ${partitionName(partition)}`);
}
