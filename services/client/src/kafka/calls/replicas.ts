// Elections, reassignments, log directories and the brokers that hold replicas.
import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { errorFromCode } from '../../errors-from-wire.ts';
import { flattened, nested, partitionNumbers } from '../by-topic.ts';
import { inPartitionOrderOf, type Translation, translate, withMessage } from './translation.ts';

const electLeaders = translate(brokerMethods.electLeaders, async (request, context) => {
  const { unclean, partitions, allPartitions, timeoutMs } = request;
  const body = { electionType: unclean ? 1 : 0, topicPartitions: allPartitions ? null : partitionNumbers(partitions) };
  const versions = unclean ? { min: 1, feature: 'unclean elections on request' } : {};
  const change = context.connection.call(apis.electLeaders, { ...body, timeoutMs }, versions);
  const { errorCode, replicaElectionResults } = await change;
  const results = replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map((one) => ({ ...withMessage(one), topic, partition: one.partitionId })),
  );
  const isListed = !allPartitions && errorCode === errorCodes.NONE;
  return { errorCode, errorMessage: '', partitions: isListed ? inPartitionOrderOf(partitions, results) : results };
});

const reassign = translate(brokerMethods.alterPartitionReassignments, async (request, context) => {
  const { partitions, timeoutMs, keepReplicationFactor } = request;
  const topics = nested(partitions, (one) => ({
    partitionIndex: one.partition,
    replicas: one.cancel ? null : one.target,
  }));
  const body = { topics, timeoutMs, allowReplicationFactorChange: !keepReplicationFactor };
  const versions = keepReplicationFactor ? { min: 1, feature: "the option 'allowReplicationFactorChange'" } : {};
  const change = context.connection.call(apis.alterPartitionReassignments, body, versions);
  const { errorCode, errorMessage, responses } = withMessage(await change);
  if (errorCode !== errorCodes.NONE)
    return { partitions: partitions.map((one) => ({ ...one, errorCode, errorMessage })) };
  return { partitions: inPartitionOrderOf(partitions, flattened(responses)) };
});

const listReassignments = translate(brokerMethods.listPartitionReassignments, async ({ partitions }, context) => {
  const topics = partitions.length === 0 ? null : partitionNumbers(partitions);
  const timeoutMs = context.pool.settings.requestTimeoutMs;
  const response = await context.connection.call(apis.listPartitionReassignments, { topics, timeoutMs });
  if (response.errorCode !== errorCodes.NONE) throw errorFromCode(response.errorCode, response.errorMessage ?? '');
  const ongoing = flattened(response.topics).map(
    ({ topic, partition, replicas, addingReplicas, removingReplicas }) => ({
      topic,
      partition,
      replicas: [...replicas],
      addingReplicas: [...addingReplicas],
      removingReplicas: [...removingReplicas],
    }),
  );
  return { partitions: ongoing };
});

const describeLogDirs = translate(brokerMethods.describeLogDirs, async ({ partitions }, { connection }) => {
  const topics = partitions.length === 0 ? null : partitionNumbers(partitions);
  const { errorCode, results } = await connection.call(apis.describeLogDirs, { topics });
  if (errorCode !== errorCodes.NONE) throw errorFromCode(errorCode, '');
  // Before version 3, a missing permission is reported only through an empty list.
  if (results.length === 0) throw errorFromCode(errorCodes.CLUSTER_AUTHORIZATION_FAILED, '');
  const directories = results.map(
    (directory): broker.LogDir => ({
      ...directory,
      path: directory.logDir,
      replicas: flattened(directory.topics).map(({ topic, partition, partitionSize, offsetLag, isFutureKey }) => {
        return { topic, partition, sizeBytes: partitionSize, offsetLag, isFuture: isFutureKey };
      }),
    }),
  );
  return { directories };
});

const alterReplicaLogDirs = translate(brokerMethods.alterReplicaLogDirs, async ({ replicas }, { connection }) => {
  const dirs = [...groupBy(replicas, ({ path }) => path)].map(([path, list]) => ({
    path,
    topics: partitionNumbers(list),
  }));
  const response = await connection.call(apis.alterReplicaLogDirs, { dirs });
  const results = response.results.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode }) => ({ topic, partition, errorCode, errorMessage: '' })),
  );
  return { results: inPartitionOrderOf(replicas, results) };
});

const unregisterBroker = translate(brokerMethods.unregisterBroker, async ({ brokerId }, context) =>
  withMessage(await context.connection.call(apis.unregisterBroker, { brokerId })),
);

export const replicaCalls: readonly Translation[] = [
  electLeaders,
  reassign,
  listReassignments,
  describeLogDirs,
  alterReplicaLogDirs,
  unregisterBroker,
];
