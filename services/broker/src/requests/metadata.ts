import { apis, errorCodes, type KafkaErrorName, type RequestOf, type ResponseOf, zeroUuid } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { isInternalTopic, topicNameProblem } from '../controller/core/topic-name.ts';
import { addressOf } from '../metadata/endpoint.ts';
import { hostsOf } from '../metadata/hosts.ts';
import { reportedLog } from '../metadata/log-status.ts';
import { isAlive, type MetadataImage, type PartitionImage, type TopicImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { type Member, noLeader } from '../metadata/partition-state.ts';
import { createTopicsApi } from './admin/create-topics.ts';
import { Access } from './authorization/access.ts';
import { eachItem, mapAwaitable, type Rule } from './authorization/acl-rule.ts';
import { need } from './authorization/required-acls.ts';
import { defineApi } from './define-api.ts';
import { clusterOperations, topicOperations } from './kafka/authorized-operations.ts';
import type { KafkaCaller } from './kafka/kafka-api.ts';
import type { KafkaDependencies } from './kafka/kafka-dependencies.ts';
import { createMissing } from './kafka/metadata/auto-create-topics.ts';
import { redirection } from './kafka/metadata/redirection.ts';
import { wireTopicId } from './kafka/wire-values.ts';
import { largeCost } from './limits/request-costs.ts';
import { IsolatedError, ofBroker } from './response-source.ts';

const named: Rule<broker.MetadataRequest, broker.MetadataResponse> = eachItem([need('describe', 'topic')], {
  of: ['topics', 'topics'],
  resources: (topic) => ({ topic }),
  refused: (name, { error }) => topicWithError(name, error),
  handlesEmptyList: true,
});

type KafkaRequest = RequestOf<typeof apis.metadata>;
type KafkaResponse = ResponseOf<typeof apis.metadata>;
type Topic = KafkaResponse['topics'][number];
type RequestedTopic = NonNullable<KafkaRequest['topics']>[number];

export const metadataApi = defineApi(brokerMethods.metadata, {
  cost: largeCost,
  source: ofBroker,
  // A list of all topics omits the topics that the client may not describe.
  rule: {
    needs: named.needs,
    apply: (access, request, handle) => {
      if (!request.allTopics) return named.apply(access, request, handle);
      return mapAwaitable(handle(request), (found) => {
        return { ...found, topics: found.topics.filter(({ name }) => access.allows('describe', 'topic', name)) };
      });
    },
  },
  admit: ({ memory }, _, caller) => void memory.noteClient(caller),
  handle: (deps, request, caller) =>
    mapAwaitable(deps.currency.check(), (currency) => {
      caller.isInspecting = request.inspects === true && currency !== 'current';
      if (currency === 'isolated' && !request.acceptsOutdated) throw new IsolatedError(deps);
      const response = metadata(deps.admin, request, caller.listener);
      return currency === 'current'
        ? response
        : { ...response, mayBeOutdated: true, isIsolated: currency === 'isolated' };
    }),
  audit: 'none',
}).withKafka(
  apis.metadata,
  [0, 13],
  (request, { deps, version, caller }) => translate(deps, request, version, caller),
  { alsoNeeds: createTopicsApi.rule.needs.map(({ oneOf }) => ({ oneOf, when: 'if it creates the topic' })) },
);

/**
 * Returns the brokers, topics and leaders in this broker's metadata, with the addresses of the listener that received
 * the request. A broker without that listener is omitted, and its partitions report LISTENER_NOT_FOUND (KIP-103).
 */
export function metadata(
  deps: { readonly publisher: MetadataPublisher },
  request: broker.MetadataRequest,
  listener: string,
): broker.MetadataResponse {
  const { image } = deps.publisher;
  const names = request.allTopics ? image.topics.keys() : new Set(request.topics);
  const brokers = [...image.brokers.values()].flatMap((broker) => {
    const address = addressOf(broker, listener);
    return address === undefined
      ? []
      : [
          {
            id: broker.id,
            ...address,
            rack: broker.rack ?? '',
            brokerEpoch: broker.epoch,
            hostId: hostsOf(image.brokers).get(broker.id),
          },
        ];
  });
  return {
    clusterId: image.clusterId ?? '',
    controllerId: brokers.some(({ id }) => id === image.controllerId) ? image.controllerId : noLeader,
    brokers,
    topics: [...names].map((name) => describeTopic(image, name, listener)),
  };
}

function describeTopic(image: MetadataImage, name: string, listener: string): broker.TopicMetadata {
  const topic = image.topics.get(name);
  if (topic === undefined) {
    const isInvalid = topicNameProblem(name) !== undefined;
    return topicWithError(name, isInvalid ? 'INVALID_TOPIC_EXCEPTION' : 'UNKNOWN_TOPIC_OR_PARTITION');
  }
  return {
    errorCode: errorCodes.NONE,
    name,
    topicId: topic.id,
    internal: isInternalTopic(name),
    partitions: topic.partitions.map((_, partition) => describePartition(image, topic, partition, listener)),
  };
}

function topicWithError(name: string, error: KafkaErrorName): broker.TopicMetadata {
  return { errorCode: errorCodes[error], name, topicId: '', internal: false, partitions: [] };
}

/**
 * Only the elected incarnation counts as leader: after a restart the broker is alive, but is not the leader of its
 * partitions yet (row 10).
 */
function describePartition(
  image: MetadataImage,
  topic: TopicImage,
  partition: number,
  listener: string,
): broker.PartitionMetadata {
  const { replicas, state, adding, removing } = topic.partitions[partition] as PartitionImage;
  const leader = state?.isr.find((member) => member.brokerId === state.leader);
  const leading = leader !== undefined && isAlive(image, leader) ? image.brokers.get(leader.brokerId) : undefined;
  const isReachable = leading !== undefined && addressOf(leading, listener) !== undefined;
  const ids = (members: readonly Member[] | undefined): number[] => members?.map((member) => member.brokerId) ?? [];
  return {
    errorCode:
      leading === undefined
        ? errorCodes.LEADER_NOT_AVAILABLE
        : isReachable
          ? errorCodes.NONE
          : errorCodes.LISTENER_NOT_FOUND,
    partition,
    leaderId: isReachable ? leading.id : noLeader,
    leaderEpoch: state?.leaderEpoch ?? -1,
    replicas: [...replicas],
    isr: ids(state?.isr),
    offlineReplicas: replicas.filter((brokerId) => {
      const broker = image.brokers.get(brokerId);
      return broker === undefined || reportedLog(broker, topic.id, partition).status === 'offline';
    }),
    elr: ids(state?.elr),
    lastKnownElr: [],
    addingReplicas: [...adding],
    removingReplicas: [...removing],
  };
}

async function translate(
  deps: KafkaDependencies,
  request: KafkaRequest,
  version: number,
  caller: KafkaCaller,
): Promise<KafkaResponse> {
  const { publisher } = deps.admin;
  if ((await deps.currency.check()) === 'isolated') {
    const known = metadata(deps.admin, { topics: [], allTopics: false }, caller.listener);
    return redirection(deps, known, request, version, caller);
  }
  const access = new Access(deps.authorizer, caller);
  const { topics } = request;
  const isAll = topics === null || (version === 0 && topics.length === 0);
  // The Java client sends '' as the name of a topic that it identifies by id. Other clients send null.
  const isById = ({ name, topicId }: RequestedTopic): boolean => name === null || topicId !== zeroUuid;
  const byId = (topics ?? []).filter(isById);
  const names = (topics ?? []).flatMap((topic) => (isById(topic) ? [] : (topic.name ?? [])));
  const mayCreate = deps.autoCreateTopics && request.allowAutoTopicCreation;
  const refused = mayCreate ? await createMissing(deps, names, caller) : undefined;
  const known = new Map(
    byId.flatMap(({ topicId }) => {
      const name = publisher.image.topicNames.get(topicId);
      return name === undefined ? [] : [[name, topicId] as const];
    }),
  );
  const unknown = byId.filter(({ topicId }) => !publisher.image.topicNames.has(topicId));
  const found = await metadataApi.call(
    deps,
    { topics: [...new Set([...names, ...known.keys()])], allTopics: isAll },
    caller,
  );
  return {
    brokers: found.brokers.map(({ id, host, port, rack }) => ({ nodeId: id, host, port, rack: rack || null })),
    clusterId: found.clusterId,
    controllerId: controllerOf(found),
    topics: [
      ...(await deps.scheduler.collect(found.topics, (topic) => {
        const { name } = topic;
        const errorCode = refused?.has(name) ? errorCodes.TOPIC_AUTHORIZATION_FAILED : topic.errorCode;
        // A client that knows only the id does not learn the name of a topic that it may not describe.
        const topicId = errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED ? known.get(name) : undefined;
        if (topicId !== undefined) return { errorCode, name: null, topicId, partitions: [] };
        const result = { ...wireTopic(topic, version), errorCode };
        if (!request.includeTopicAuthorizedOperations) return result;
        return { ...result, topicAuthorizedOperations: topicOperations(access, name, errorCode) };
      })),
      ...Array.from(new Set(unknown.map(({ topicId }) => topicId)), (topicId) => unknownTopicId(topicId, version)),
    ],
    ...(request.includeClusterAuthorizedOperations ? { clusterAuthorizedOperations: clusterOperations(access) } : {}),
  };
}

/**
 * The controller that clients send changes to. Any broker forwards them, so without a controller another broker is
 * returned (as with KRaft).
 */
export function controllerOf({ controllerId, brokers }: broker.MetadataResponse): number {
  return controllerId >= 0 ? controllerId : (brokers[0]?.id ?? -1);
}

function wireTopic(topic: broker.TopicMetadata, version: number): Topic {
  return {
    errorCode: topic.errorCode,
    name: topic.name,
    topicId: wireTopicId(topic.topicId),
    isInternal: topic.internal,
    partitions: topic.partitions.map((partition) => ({
      errorCode: partitionError(partition.errorCode, version),
      partitionIndex: partition.partition,
      leaderId: partition.leaderId,
      leaderEpoch: partition.leaderEpoch,
      replicaNodes: partition.replicas,
      isrNodes: partition.isr,
      offlineReplicas: partition.offlineReplicas,
    })),
  };
}

/** Clients before version 6 do not know LISTENER_NOT_FOUND and receive LEADER_NOT_AVAILABLE instead. */
function partitionError(errorCode: number, version: number): number {
  const isUnknownToClient = version < 6 && errorCode === errorCodes.LISTENER_NOT_FOUND;
  return isUnknownToClient ? errorCodes.LEADER_NOT_AVAILABLE : errorCode;
}

/** Since version 12, names can be null. */
function unknownTopicId(topicId: string, version: number): Topic {
  const errorCode = topicId === zeroUuid ? errorCodes.INVALID_REQUEST : errorCodes.UNKNOWN_TOPIC_ID;
  return { errorCode, name: version >= 12 ? null : '', topicId, partitions: [] };
}
