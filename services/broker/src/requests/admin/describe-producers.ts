import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { codeOf } from '../../replication/error-codes.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { eachItem, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';

export const describeProducersRule: Rule<broker.DescribeProducersRequest, broker.DescribeProducersResponse> = eachItem(
  [need('read', 'topic')],
  {
    of: ['partitions', 'partitions'],
    resources: ({ topic }) => ({ topic }),
    refused: ({ topic, partition }, { error }) => ({ topic, partition, errorCode: errorCodes[error], producers: [] }),
  },
);

/** DescribeProducers (KIP-664): the active idempotent producers in a partition's log on this broker. */
export function describeProducers(
  replicas: ReplicaManager,
  request: broker.DescribeProducersRequest,
): broker.DescribeProducersResponse {
  return {
    partitions: request.partitions.map(({ topic, partition }) => {
      const found = replicas.find(topic, '', partition);
      if (found.kind !== 'partition') return { topic, partition, errorCode: codeOf[found.kind], producers: [] };
      const known = [...found.partition.log.producers.entries()];
      // Expired producers have only a sequence number.
      const active = known.filter(({ runs, lastSequence }) => runs.length > 0 || lastSequence < 0);
      const producers = active.map(({ producerId, epoch, lastSequence, lastActiveMs, ...transaction }) => ({
        producerId,
        producerEpoch: epoch,
        lastSequence,
        lastTimestamp: lastActiveMs,
        coordinatorEpoch: transaction.coordinatorEpoch,
        transactionStartOffset: transaction.transactionStart,
      }));
      return { topic, partition, errorCode: errorCodes.NONE, producers };
    }),
  };
}
