import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { topicNameProblem } from '../../controller/core/topic-name.ts';
import { isExpired, lastWriteMs } from '../../log/producers/producer-table.ts';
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
  handle: ({ logs }, request, _, isKafka?: boolean) => describeProducers(logs.replicas, request, isKafka),
  audit: 'none',
}).withKafka(apis.describeProducers, [0, 0], async ({ topics }, { deps, caller }) => ({
  topics: await Promise.all(topics.map((one) => producersOf(deps, one, caller))),
}));

/** DescribeProducers (KIP-664): the active idempotent producers in a partition's log on this broker. */
async function describeProducers(
  replicas: ReplicaManager,
  request: broker.DescribeProducersRequest,
  isKafka = false,
): Promise<broker.DescribeProducersResponse> {
  // The log of a new partition is opened shortly after its creation.
  await Promise.all(request.partitions.map(({ topic, partition }) => replicas.leadership.settled(topic, partition)));
  return {
    partitions: request.partitions.map(({ topic, partition }) => {
      const found = replicas.find(topic, '', partition);
      if (found.kind !== 'partition') return { topic, partition, errorCode: codeOf[found.kind], producers: [] };
      const active = [...found.partition.log.producers.table.values()].filter((producer) => !isExpired(producer));
      const producers = active
        .map((producer) => ({
          producerId: producer.producerId,
          producerEpoch: producer.epoch,
          lastSequence: producer.lastSequence,
          // Kafka reports the timestamp of the records, whereas the SDK promises the time of the write.
          lastTimestamp: isKafka ? producer.lastTimestampMs : lastWriteMs(producer),
          coordinatorEpoch: producer.coordinatorEpoch,
          transactionStartOffset: producer.transactionStart,
        }))
        .sort((a, b) => a.producerId - b.producerId);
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
  const { partitions } = await describeProducersApi.call(deps, { partitions: requested }, caller, true);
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
