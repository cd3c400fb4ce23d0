import { errorCodes } from '@naru/kafka-protocol';
import type { replication } from '@naru/rpc';
import type { TransactionCoordinator } from '../../transactions/coordinator/transaction-coordinator.ts';

/**
 * The transaction requests that a broker serves for other brokers, as a transaction coordinator and as a partition
 * leader.
 */
export interface TransactionPeer {
  readonly joinTransaction: (
    request: replication.JoinTransactionRequest,
  ) => Promise<replication.JoinTransactionResponse>;
  readonly writeMarkers: (
    request: replication.WriteTransactionMarkersRequest,
  ) => Promise<replication.WriteTransactionMarkersResponse>;
}

/** Called by a partition leader before it appends the first records of a transaction. */
export function joinTransaction(
  coordinator: TransactionCoordinator,
  request: replication.JoinTransactionRequest,
): Promise<replication.JoinTransactionResponse> {
  const isFrequent = ({ errorCode }: replication.JoinTransactionResponse): boolean =>
    request.isRegistered && (errorCode === errorCodes.NONE || errorCode === errorCodes.CONCURRENT_TRANSACTIONS);
  const refusal = { errorCode: errorCodes.NOT_COORDINATOR };
  const respond = (): Promise<replication.JoinTransactionResponse> => join(coordinator, request);
  return coordinator.confirmation.runOrRefuse(request.transactionalId, respond, refusal, { isFrequent });
}

async function join(
  coordinator: TransactionCoordinator,
  { transactionalId, producerId, producerEpoch, topics, isRegistered }: replication.JoinTransactionRequest,
): Promise<replication.JoinTransactionResponse> {
  const producer = { id: producerId, epoch: producerEpoch };
  const joined = topics.map(({ topic, topicId, partitions }) => ({ name: topic, id: topicId, partitions }));
  if (isRegistered) {
    const error = await coordinator.verify(transactionalId, producer, joined);
    return { errorCode: errorCodes[error ?? 'NONE'] };
  }
  const result = await coordinator.addPartitions(transactionalId, { producer, topics: joined, protocol: 2 });
  return { errorCode: result === true ? errorCodes.NONE : errorCodes[result.error] };
}
