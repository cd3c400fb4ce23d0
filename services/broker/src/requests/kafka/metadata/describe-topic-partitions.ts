import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { Access } from '../../authorization/access.ts';
import { largeCost } from '../../limits/request-costs.ts';
import { metadataApi } from '../../metadata.ts';
import { unlessIsolated } from '../../response-source.ts';
import { topicOperations } from '../authorized-operations.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { wireTopicId } from '../wire-values.ts';

type Request = RequestOf<typeof apis.describeTopicPartitions>;
type Response = ResponseOf<typeof apis.describeTopicPartitions>;
type Topic = Response['topics'][number];

/** Kafka's `max.request.partition.size.limit`. */
const partitionsMax = 2_000;

/**
 * DescribeTopicPartitions 0 (KIP-966): returns topics sorted by name, in pages. A page ends at the limit of partitions,
 * even within a topic.
 */
export function describeTopicPartitionsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 0],
    costBytes: largeCost,
    needs: metadataApi.rule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.describeTopicPartitions, options, (request, _, caller) =>
    unlessIsolated(deps, caller, () => page(deps, request, caller)),
  );
}

async function page(
  deps: KafkaDependencies,
  { topics, responsePartitionLimit, cursor }: Request,
  caller: KafkaCaller,
): Promise<Response> {
  const isListed = topics.length === 0 || topics.some(({ name }) => name === cursor?.topicName);
  if (cursor !== null && (!isListed || cursor.partitionIndex < 0)) {
    const invalid = { errorCode: errorCodes.INVALID_REQUEST, topicId: wireTopicId(''), partitions: [] };
    return { topics: topics.map(({ name }) => ({ name, ...invalid })), nextCursor: null };
  }
  const { publisher } = deps.admin;
  const access = new Access(deps.authorizer, caller);
  const requested =
    topics.length === 0
      ? [...publisher.image.topics.keys()].filter((name) => access.allows('describe', 'topic', name))
      : topics.map(({ name }) => name);
  const names = [...new Set(requested)].filter((name) => cursor === null || name >= cursor.topicName).sort();
  // Refusals take no room in a page.
  const hidden = new Set(names.filter((name) => !access.allows('describe', 'topic', name)));
  const found: Topic[] = [];
  let left = Math.max(1, Math.min(responsePartitionLimit, partitionsMax));
  for (const name of new Set([...hidden, ...names])) {
    const first = cursor?.topicName === name ? cursor.partitionIndex : 0;
    if (left === 0) return { topics: found, nextCursor: { topicName: name, partitionIndex: first } };
    const [topic] = (await metadataApi.call(deps, { topics: [name], allTopics: false }, caller)).topics;
    if (topic === undefined) continue;
    const partitions = topic.partitions.slice(first, first + left);
    found.push({
      ...wireTopic(topic, partitions),
      topicAuthorizedOperations: topicOperations(access, name, topic.errorCode),
    });
    left -= partitions.length;
    const next = first + partitions.length;
    if (next < topic.partitions.length) return { topics: found, nextCursor: { topicName: name, partitionIndex: next } };
  }
  return { topics: found, nextCursor: null };
}

function wireTopic(
  topic: broker.TopicMetadata,
  partitions: readonly broker.PartitionMetadata[],
): Omit<Topic, 'topicAuthorizedOperations'> {
  return {
    errorCode: topic.errorCode,
    name: topic.name,
    topicId: wireTopicId(topic.topicId),
    isInternal: topic.internal,
    partitions: partitions.map((partition) => ({
      errorCode: partition.errorCode,
      partitionIndex: partition.partition,
      leaderId: partition.leaderId,
      leaderEpoch: partition.leaderEpoch,
      replicaNodes: partition.replicas,
      isrNodes: partition.isr,
      eligibleLeaderReplicas: partition.elr,
      lastKnownElr: partition.lastKnownElr,
      offlineReplicas: partition.offlineReplicas,
    })),
  };
}
