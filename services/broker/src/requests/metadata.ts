import { errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { isInternalTopic, topicNameProblem } from '../controller/core/topic-name.ts';
import { addressOf } from '../metadata/endpoint.ts';
import { reportedLog } from '../metadata/log-status.ts';
import { isAlive, type MetadataImage, type PartitionImage, type TopicImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { type Member, noLeader } from '../metadata/partition-state.ts';
import { eachItem, mapAwaitable, type Rule } from './authorization/acl-rule.ts';
import { need } from './authorization/required-acls.ts';

const named: Rule<broker.MetadataRequest, broker.MetadataResponse> = eachItem([need('describe', 'topic')], {
  of: ['topics', 'topics'],
  resources: (topic) => ({ topic }),
  refused: (name, { error }) => topicWithError(name, error),
  handlesEmptyList: true,
});

/** A list of all topics omits the topics that the client may not describe. */
export const metadataRule: Rule<broker.MetadataRequest, broker.MetadataResponse> = {
  needs: named.needs,
  apply: (access, request, handle) => {
    if (!request.allTopics) return named.apply(access, request, handle);
    return mapAwaitable(handle(request), (found) => {
      return { ...found, topics: found.topics.filter(({ name }) => access.allows('describe', 'topic', name)) };
    });
  },
};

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
      : [{ id: broker.id, ...address, rack: broker.rack ?? '', brokerEpoch: broker.epoch }];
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
