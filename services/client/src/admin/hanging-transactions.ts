import { errorCodes } from '@naru/kafka-protocol';
import { AuthorizationError, UnknownTopicOrPartitionError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { Admin } from './admin.ts';
import { partsOf } from './admin-parts.ts';
import { applies } from './declared-call.ts';
import type { ActiveProducer, PartitionProducers, TransactionDescription } from './transaction-results.ts';

const partitionName = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

/** An open transaction, which blocks the `read_committed` consumers of a partition. */
export interface OpenTransaction extends TopicPartition {
  readonly producer: ActiveProducer;
  readonly start: bigint;
}

/** Throws the error of the first partition that could not be described. */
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
 * What the coordinators know of an open transaction. All kinds but `running` are hanging: no marker will arrive.
 *
 * - running: its coordinator will end it.
 * - committed, aborted: it has ended, but the partition has lost the marker, as after an unclean election.
 * - probably-committed: the producer's last transaction was committed, but the epochs cannot show that it is this one.
 * - unknown: the coordinators have no outcome for it.
 */
export type TransactionFate =
  | {
      readonly kind: 'running' | 'committed' | 'probably-committed' | 'aborted';
      readonly owner: TransactionDescription;
    }
  | { readonly kind: 'unknown' };

/** Asks the coordinators about open transactions. Throws unless all of them have responded. */
export async function transactionFates(
  admin: Admin,
  open: readonly OpenTransaction[],
): Promise<(transaction: OpenTransaction) => TransactionFate> {
  if (open.length === 0) return () => ({ kind: 'unknown' });
  const before = await coordinatorsOf(admin);
  const listed = await admin.listTransactions({
    producerIds: [...new Set(open.map((one) => one.producer.producerId))],
  });
  if ((await coordinatorsOf(admin)) !== before) {
    throw errorFromCode(
      errorCodes.NOT_COORDINATOR,
      'a transaction coordinator has changed during the check; try again',
    );
  }
  const owners = new Map<number, TransactionDescription>();
  for (const one of await admin.describeTransactions(listed.map(({ transactionalId }) => transactionalId)).settled()) {
    if (one.error === undefined) owners.set(one.producerId, one);
    // A transactional id that has expired since it was listed has no transaction.
    else if (one.error.code !== errorCodes.TRANSACTIONAL_ID_NOT_FOUND) throw one.error;
  }
  return (transaction) => fateOf(transaction, owners.get(transaction.producer.producerId));
}

function fateOf(transaction: OpenTransaction, owner: TransactionDescription | undefined): TransactionFate {
  if (owner === undefined) return { kind: 'unknown' };
  const { state, decided, partitions } = owner;
  if (partitions.some((one) => partitionName(one) === partitionName(transaction))) return { kind: 'running', owner };
  const { producerId, producerEpoch } = transaction.producer;
  if (decided?.id === producerId && decided.epoch === producerEpoch) {
    if (state === 'CompleteCommit') return { kind: 'committed', owner };
    if (state === 'CompleteAbort') return { kind: 'aborted', owner };
  }
  // The end of a transaction keeps the epoch in the first transaction protocol, and raises it in the second.
  const mayBeLast = decided === undefined && [0, 1].includes(owner.producerEpoch - producerEpoch);
  return mayBeLast && state === 'CompleteCommit' ? { kind: 'probably-committed', owner } : { kind: 'unknown' };
}

/** Each broker lists only the transactions that it coordinates, so a list lacks those that have no coordinator. */
async function coordinatorsOf(admin: Admin): Promise<string | undefined> {
  const [topic] = await admin.describeTopics(['__transaction_state']).settled();
  if (topic === undefined || 'error' in topic) {
    // Other services may have no such topic, and brokers also report the state that they have yet to load.
    if (topic?.error instanceof UnknownTopicOrPartitionError || topic?.error instanceof AuthorizationError)
      return undefined;
    throw topic?.error;
  }
  if (topic.partitions.some(({ leader }) => leader === undefined)) {
    const message = 'a transaction coordinator is offline, so hanging transactions cannot be identified';
    throw errorFromCode(errorCodes.COORDINATOR_NOT_AVAILABLE, message);
  }
  return topic.partitions.map(({ leader, leaderEpoch }) => `${leader} ${leaderEpoch}`).join();
}

/** Writes the marker of a hanging transaction. */
export function endHangingTransaction(
  admin: Admin,
  { topic, partition, producer: { producerId, producerEpoch, coordinatorEpoch } }: OpenTransaction,
  outcome: 'commit' | 'abort',
): Promise<void> {
  const { calls, transactionAdmin } = partsOf(admin);
  const transaction = { topic, partition, producerId, producerEpoch, coordinatorEpoch };
  return calls.run(applies(`${outcome}Transaction`), {}, (limit) =>
    transactionAdmin.writeMarker(transaction, outcome === 'commit', limit),
  );
}
