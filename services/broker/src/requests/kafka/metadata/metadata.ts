import { apis, errorCodes, type RequestOf, type ResponseOf, zeroUuid } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { isInternalTopic } from '../../../controller/core/topic-name.ts';
import { offsetsTopic } from '../../../groups/coordinator/offsets-topic.ts';
import { createTopicsRule } from '../../admin/create-topics.ts';
import { Access } from '../../authorization/access.ts';
import type { Needs } from '../../authorization/required-acls.ts';
import { metadataRule } from '../../metadata.ts';
import { clusterOperations, topicOperations } from '../authorized-operations.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { wireTopicId } from '../wire-values.ts';

type Request = RequestOf<typeof apis.metadata>;
type Response = ResponseOf<typeof apis.metadata>;
type Topic = Response['topics'][number];

const costBytes = 65_536;
/** Shorter than the request timeouts of clients, which retry. */
const autoCreateTimeoutMs = 5_000;
const brokerDefault = -1;
const none: ReadonlySet<string> = new Set();

const needs: Needs = [
  ...metadataRule.needs,
  ...createTopicsRule.needs.map(({ oneOf }) => ({ oneOf, when: 'if it creates the topic' })),
];

/** Metadata 0–13. */
export function metadataApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 13],
    costBytes,
    needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.metadata, options, (request, version, caller) => serveMetadata(deps, request, version, caller));
}

type RequestedTopic = NonNullable<Request['topics']>[number];

async function serveMetadata(
  deps: KafkaDependencies,
  request: Request,
  version: number,
  caller: KafkaCaller,
): Promise<Response> {
  const { publisher } = deps.admin;
  const access = new Access(deps.authorizer, caller);
  const { topics } = request;
  const isAll = topics === null || (version === 0 && topics.length === 0);
  // The Java client sends '' as the name of a topic that it identifies by id. Other clients send null.
  const isById = ({ name, topicId }: RequestedTopic): boolean => name === null || topicId !== zeroUuid;
  const byId = (topics ?? []).filter(isById);
  const names = (topics ?? []).flatMap((topic) => (isById(topic) ? [] : (topic.name ?? [])));
  const mayCreate = deps.autoCreateTopics && request.allowAutoTopicCreation;
  const refused = mayCreate ? await createMissing(deps, names, caller) : none;
  const known = new Map(
    byId.flatMap(({ topicId }) => {
      const name = publisher.image.topicNames.get(topicId);
      return name === undefined ? [] : [[name, topicId] as const];
    }),
  );
  const unknown = byId.filter(({ topicId }) => !publisher.image.topicNames.has(topicId));
  const found = await deps.calls.metadata({ topics: [...names, ...known.keys()], allTopics: isAll }, caller);
  return {
    brokers: found.brokers.map(({ id, host, port, rack }) => ({ nodeId: id, host, port, rack: rack || null })),
    clusterId: found.clusterId,
    controllerId: controllerOf(found),
    topics: [
      ...found.topics.map((topic) => {
        const { name } = topic;
        const errorCode = refused.has(name) ? errorCodes.TOPIC_AUTHORIZATION_FAILED : topic.errorCode;
        // A client that knows only the id does not learn the name of a topic that it may not describe.
        const topicId = errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED ? known.get(name) : undefined;
        if (topicId !== undefined) return { errorCode, name: null, topicId, partitions: [] };
        const result = { ...wireTopic(topic, version), errorCode };
        if (!request.includeTopicAuthorizedOperations) return result;
        return { ...result, topicAuthorizedOperations: topicOperations(access, name, errorCode) };
      }),
      ...unknown.map(({ topicId }) => unknownTopicId(topicId, version)),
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

/**
 * Creates missing topics (`auto.create.topics.enable`) that the client may describe, and returns the topics that it may
 * not create. If creation fails for another reason, the client receives UNKNOWN_TOPIC_OR_PARTITION, and the reason is
 * logged at debug level.
 */
async function createMissing(
  deps: KafkaDependencies,
  names: readonly string[],
  caller: KafkaCaller,
): Promise<ReadonlySet<string>> {
  const { topics } = deps.admin.publisher.image;
  const access = new Access(deps.authorizer, caller);
  const absent = [...new Set(names)].filter((name) => !topics.has(name) && access.allows('describe', 'topic', name));
  // Looking up a group's coordinator creates this topic, with the settings that it needs.
  if (absent.includes(offsetsTopic)) await deps.groups.lookup.find(offsetsTopic, caller.listener);
  const missing = absent.filter((name) => !isInternalTopic(name));
  if (missing.length === 0) return none;
  const request = {
    topics: missing.map((name) => ({
      name,
      topicId: '',
      numPartitions: brokerDefault,
      replicationFactor: brokerDefault,
      assignments: [],
      configs: {},
    })),
    timeoutMs: autoCreateTimeoutMs,
    validateOnly: false,
  };
  const created = await deps.calls.createTopics(request, caller);
  for (const { name, errorCode, errorMessage } of created.topics) {
    if (errorCode === errorCodes.NONE) deps.logger.info({ topic: name }, 'created a topic that a client requested');
    else
      deps.logger.debug({ topic: name, errorCode, errorMessage }, 'could not create a topic that a client requested');
  }
  const refused = created.topics.filter(({ errorCode }) => errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED);
  return new Set(refused.map(({ name }) => name));
}
