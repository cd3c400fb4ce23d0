import { apis, type Decoded, zeroUuid } from '@naru/kafka-protocol';
import { type broker, brokerMethods, groupMethods, RpcError } from '@naru/rpc';
import { flattened, nested } from '../by-topic.ts';
import type { KafkaConnection } from '../connection.ts';
import { coordinatorsOf } from '../coordinator-lookup.ts';
import { type Translation, translate } from './translation.ts';

type Metadata = Decoded<typeof apis.metadata.response.fields>;

/** The versions of ListOffsets that introduced these timestamps. */
const specialTimestamps = new Map([
  [-3, { min: 7, feature: "the offset 'max-timestamp'" }],
  [-4, { min: 8, feature: "the offset 'earliest-local'" }],
  [-5, { min: 9, feature: "the offset 'latest-tiered'" }],
  [-6, { min: 11, feature: "the offset 'earliest-pending-upload'" }],
]);

/** Requests all topics if `names` is undefined. As with Naru's protocol, no topic is created automatically. */
export function metadataOf(connection: KafkaConnection, names: readonly string[] | undefined): Promise<Metadata> {
  const topics = names?.map((name) => ({ name })) ?? null;
  return connection.call(apis.metadata, { topics, allowAutoTopicCreation: false }, { min: 4 });
}

const metadata = translate(brokerMethods.metadata, async ({ topics, allTopics }, { connection }) => {
  const response = await metadataOf(connection, allTopics ? undefined : topics);
  if (response.brokers.length === 0) throw new RpcError('unavailable', 'the broker does not know its cluster yet');
  // Earlier versions may report a stale epoch during a reassignment. Java's clients ignore these epochs too.
  const hasEpochs = connection.requiredVersion(apis.metadata) >= 9;
  return {
    clusterId: response.clusterId ?? '',
    controllerId: response.controllerId,
    brokers: response.brokers.map(({ nodeId, host, port, rack }) => ({
      id: nodeId,
      host,
      port,
      rack: rack ?? '',
      brokerEpoch: -1,
    })),
    topics: response.topics.map((topic) => topicOf(topic, hasEpochs)),
    ...(response.isIsolated && { mayBeOutdated: true, isIsolated: true }),
  };
});

function topicOf(
  { errorCode, name, topicId, isInternal, partitions }: Metadata['topics'][number],
  hasEpochs: boolean,
): broker.TopicMetadata {
  return {
    errorCode,
    name: name ?? '',
    topicId: topicId === zeroUuid ? '' : topicId,
    internal: isInternal,
    partitions: partitions
      .map((one) => ({
        errorCode: one.errorCode,
        partition: one.partitionIndex,
        leaderId: one.leaderId,
        leaderEpoch: hasEpochs ? one.leaderEpoch : -1,
        replicas: [...one.replicaNodes],
        isr: [...one.isrNodes],
        offlineReplicas: [...one.offlineReplicas],
        elr: [],
        lastKnownElr: [],
        addingReplicas: [],
        removingReplicas: [],
      }))
      .sort((a, b) => a.partition - b.partition),
  };
}

const listOffsets = translate(brokerMethods.listOffsets, async (request, { connection, pool }) => {
  for (const { timestamp } of request.partitions) {
    const required = specialTimestamps.get(timestamp);
    if (required !== undefined) connection.requiredVersion(apis.listOffsets, required);
  }
  const versions = request.isolationLevel === 0 ? {} : { min: 2, feature: "the isolation level 'read_committed'" };
  const topics = nested(request.partitions, (one) => ({ ...one, partitionIndex: one.partition }));
  const body = { ...request, topics, timeoutMs: pool.settings.requestTimeoutMs };
  return { partitions: flattened((await connection.call(apis.listOffsets, body, versions)).topics) };
});

const findCoordinator = translate(groupMethods.findCoordinator, async (request, { connection }) => ({
  coordinators: await coordinatorsOf(connection, request),
}));

export const lookupCalls: readonly Translation[] = [metadata, listOffsets, findCoordinator];
