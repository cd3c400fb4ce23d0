import { apis, type Decoded, zeroUuid } from '@naru/kafka-protocol';
import { type broker, brokerMethods, groupMethods, RpcError } from '@naru/rpc';
import { flattened, nested } from '../by-topic.ts';
import type { KafkaConnection } from '../connection.ts';
import { type CallContext, inOrderOf, type Translation, translate, withMessage } from './translation.ts';

type Metadata = Decoded<typeof apis.metadata.response.fields>;

const largestTimestamp = -3;

/** Requests all topics if `names` is undefined. As with Naru's protocol, no topic is created automatically. */
export function metadataOf(connection: KafkaConnection, names: readonly string[] | undefined): Promise<Metadata> {
  const topics = names?.map((name) => ({ name })) ?? null;
  return connection.call(apis.metadata, { topics, allowAutoTopicCreation: false }, { min: 7 });
}

const metadata = translate(brokerMethods.metadata, async ({ topics, allTopics }, { connection, state }) => {
  const response = await metadataOf(connection, allTopics ? undefined : topics);
  if (response.brokers.length === 0) throw new RpcError('unavailable', 'the broker does not know its cluster yet');
  const isKept = state.openChangesCount > 0 && response.brokers.some(({ nodeId }) => nodeId === state.controllerId);
  if (!isKept) state.controllerId = response.controllerId;
  return {
    clusterId: response.clusterId ?? '',
    controllerId: state.controllerId,
    brokers: response.brokers.map(({ nodeId, host, port, rack }) => ({
      id: nodeId,
      host,
      port,
      rack: rack ?? '',
      brokerEpoch: -1,
    })),
    topics: response.topics.map(topicOf),
  };
});

/**
 * Kafka reports a random broker as the controller, and that broker forwards changes. The SDK would interpret a
 * different controller id as an election and resend a slow change. The id is therefore kept while a change is in flight
 * and that broker is alive.
 */
export function keepingController<Response>({ state }: CallContext, change: Promise<Response>): Promise<Response> {
  state.openChangesCount++;
  return change.finally(() => state.openChangesCount--);
}

function topicOf({
  errorCode,
  name,
  topicId,
  isInternal,
  partitions,
}: Metadata['topics'][number]): broker.TopicMetadata {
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
        leaderEpoch: one.leaderEpoch,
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
  const min = request.partitions.some(({ timestamp }) => timestamp === largestTimestamp) ? 7 : 4;
  const topics = nested(request.partitions, (one) => ({ ...one, partitionIndex: one.partition }));
  const body = { ...request, topics, timeoutMs: pool.settings.requestTimeoutMs };
  return { partitions: flattened((await connection.call(apis.listOffsets, body, { min })).topics) };
});

const findCoordinator = translate(groupMethods.findCoordinator, async ({ keyType, keys }, { connection }) => {
  const { coordinators } = await connection.call(apis.findCoordinator, { keyType, coordinatorKeys: keys }, { min: 4 });
  return { coordinators: inOrderOf(keys, coordinators.map(withMessage), ({ key }) => key) };
});

export const lookupCalls: readonly Translation[] = [metadata, listOffsets, findCoordinator];
