import { apis, errorCodes, type ResponseOf } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import type { TurnScheduler } from '@naru/runtime';
import { topicNameProblem } from '../../controller/core/topic-name.ts';
import { isExpired, lastWriteMs } from '../../log/producers/producer-table.ts';
import { codeOf } from '../../replication/error-codes.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { eachItem } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';

type KafkaResult = ResponseOf<typeof apis.describeProducers>['topics'][number]['partitions'][number];

export const describeProducersApi = defineApi(brokerMethods.describeProducers, {
  cost: largeCost,
  limitsRepeats: true,
  rule: eachItem([need('read', 'topic')], {
    of: ['partitions', 'partitions'],
    resources: ({ topic }) => ({ topic }),
    refused: ({ topic, partition }, { error }) => ({ topic, partition, errorCode: errorCodes[error], producers: [] }),
  }),
  handle: ({ logs, scheduler }, request, _, isKafka?: boolean) =>
    describeProducers(logs.replicas, scheduler, request, isKafka),
  audit: 'none',
}).withKafka(apis.describeProducers, [0, 0], async ({ topics }, { call, deps }) => {
  const requested = topics.flatMap(({ name, partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic: name, partition })),
  );
  const results = await deps.scheduler.collect((await call({ partitions: requested }, true)).partitions, toKafka);
  let next = 0;
  return {
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map(() => results[next++] as KafkaResult),
    })),
  };
});

/** DescribeProducers (KIP-664): the active idempotent producers in a partition's log on this broker. */
async function describeProducers(
  replicas: ReplicaManager,
  scheduler: TurnScheduler,
  request: broker.DescribeProducersRequest,
  isKafka = false,
): Promise<broker.DescribeProducersResponse> {
  // The log of a new partition is opened shortly after its creation.
  await scheduler.map(request.partitions, ({ topic, partition }) => replicas.leadership.settled(topic, partition));
  return {
    partitions: await scheduler.collect(request.partitions, ({ topic, partition }) => {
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

function toKafka({ topic, partition, errorCode, producers }: broker.PartitionProducers): KafkaResult {
  return {
    partitionIndex: partition,
    errorCode: topicNameProblem(topic) === undefined ? errorCode : errorCodes.INVALID_TOPIC_EXCEPTION,
    activeProducers: producers.map((one) => ({
      producerId: one.producerId,
      producerEpoch: one.producerEpoch,
      lastSequence: one.lastSequence,
      lastTimestamp: one.lastTimestamp,
      coordinatorEpoch: one.coordinatorEpoch ?? -1,
      currentTxnStartOffset: one.transactionStartOffset ?? -1,
    })),
  };
}
