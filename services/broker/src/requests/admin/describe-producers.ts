import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { topicNameProblem } from '../../controller/core/topic-name.ts';
import { codeOf } from '../../replication/error-codes.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { eachItem } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import type { KafkaCaller } from '../kafka/kafka-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { largeCost } from '../limits/request-costs.ts';

type RequestedProducers = RequestOf<typeof apis.describeProducers>['topics'];

export const describeProducersApi = defineApi(brokerMethods.describeProducers, {
  cost: largeCost,
  limitsRepeats: true,
  rule: eachItem([need('read', 'topic')], {
    of: ['partitions', 'partitions'],
    resources: ({ topic }) => ({ topic }),
    refused: ({ topic, partition }, { error }) => ({ topic, partition, errorCode: errorCodes[error], producers: [] }),
  }),
  handle: ({ logs }, request) => describeProducers(logs.replicas, request),
  audit: 'none',
}).withKafka(apis.describeProducers, [0, 0], async ({ topics }, { deps, caller }) => ({
  topics: await Promise.all(topics.map((one) => producersOf(deps, one, caller))),
}));

/** DescribeProducers (KIP-664): the active idempotent producers in a partition's log on this broker. */
async function describeProducers(
  replicas: ReplicaManager,
  request: broker.DescribeProducersRequest,
): Promise<broker.DescribeProducersResponse> {
  // The log of a new partition is opened shortly after its creation.
  await Promise.all(request.partitions.map(({ topic, partition }) => replicas.leadership.settled(topic, partition)));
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

async function producersOf(
  deps: KafkaDependencies,
  { name, partitionIndexes }: RequestedProducers[number],
  caller: KafkaCaller,
): Promise<ResponseOf<typeof apis.describeProducers>['topics'][number]> {
  const requested = partitionIndexes.map((partition) => ({ topic: name, partition }));
  const { partitions } = await describeProducersApi.call(deps, { partitions: requested }, caller);
  return {
    name,
    partitions: partitions.map(({ partition, errorCode, producers }) => ({
      partitionIndex: partition,
      errorCode: topicNameProblem(name) === undefined ? errorCode : errorCodes.INVALID_TOPIC_EXCEPTION,
      activeProducers: producers.map(({ coordinatorEpoch = -1, transactionStartOffset = -1, ...producer }) => ({
        ...producer,
        coordinatorEpoch,
        currentTxnStartOffset: transactionStartOffset,
      })),
    })),
  };
}
