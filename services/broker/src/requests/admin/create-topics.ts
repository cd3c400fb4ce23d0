import { apis, errorCodes, type KafkaErrorName, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import { type broker, brokerMethods, controllerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import { groupsTopic } from '../../controller/core/topic-name.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import { isAlive, type MetadataImage, topicById } from '../../metadata/metadata-image.ts';
import { Access, theCluster } from '../authorization/access.ts';
import { eachItem, mapAwaitable, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull, wireTopicId } from '../kafka/wire-values.ts';
import { admitTopics } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisible,
  awaitVisibleBriefly,
  changeEach,
  controllerTimeout,
  deadlineOf,
  duplicatesOf,
  isNotController,
  repeatedTopic,
  topicError,
  topicResult,
  topicsPerRequestMax,
  withoutRepeats,
} from './admin-dependencies.ts';
import { attemptId } from './attempt-id.ts';
import { ConfigEntries } from './config-entries.ts';
import { creationRefusal } from './creation-limits.ts';
import { describedEntry } from './describe-configs.ts';
import { withMutationQuota } from './mutation-quota.ts';

const creation: Rule<broker.CreateTopicsRequest, broker.CreateTopicsResponse> = eachItem(
  [need('create', 'topic', 'cluster')],
  {
    of: ['topics', 'topics'],
    resources: ({ name }) => ({ topic: name, ...theCluster }),
    refused: ({ name }, refusal) => topicResult(name, refusal),
  },
);

type CreatedTopic = ResponseOf<typeof apis.createTopics>['topics'][number];
type KafkaTopic = RequestOf<typeof apis.createTopics>['topics'][number];

const createTopicsCall: ControllerCall<broker.CreateTopicsRequest, broker.CreateTopicsResponse> = {
  method: controllerMethods.createTopics,
  answer: createTopicsAtController,
  isNotController,
};

export const createTopicsApi = defineApi(brokerMethods.createTopics, {
  cost: largeCost,
  rule: {
    needs: creation.needs,
    apply: (access, request, handle) =>
      mapAwaitable(creation.apply(access, request, handle), ({ topics }) => ({
        topics: topics.map((result) => withoutHiddenTopic(result, access)),
      })),
  },
  admit: admitTopics,
  handle: withMutationQuota(createTopics, {
    items: ({ topics }) => topics,
    withItems: (request, topics) => ({ ...request, topics }),
    nameOf: ({ name }) => name,
    partitionsOf: ({ numPartitions, assignments }) => Math.max(1, numPartitions, assignments.length),
  }),
  atController: createTopicsCall,
  audit: (_, { topics }) => topics.map(({ name, errorCode }) => ({ topic: name, errorCode })),
}).withKafka(apis.createTopics, [0, 7], async (request, { call, deps, version, caller }) => {
  const { unique, errors } = withoutRepeats(request.topics);
  const accepted = unique.filter((topic) => newTopicError(topic) === undefined).map(newTopic);
  const { timeoutMs, validateOnly } = request;
  const created = await call({ topics: accepted, timeoutMs, validateOnly }, version >= 6);
  let next = 0;
  const access = new Access(deps.authorizer, caller);
  const results = unique.map((topic) => {
    const invalid = newTopicError(topic);
    if (invalid === undefined) return created.topics[next++] as broker.TopicResult;
    const refusal = access.refusal(creation.needs, { topic: topic.name, ...theCluster });
    return refusal === undefined ? invalid : topicResult(topic.name, refusal);
  });
  const entries = new ConfigEntries(deps.describe, true);
  const overrides = new Map(accepted.map(({ name, configs }) => [name, Object.entries(configs)]));
  const translate = (result: broker.TopicResult): CreatedTopic => {
    const topic = {
      ...result,
      topicId: wireTopicId(result.topicId),
      errorMessage: orNull(result.errorMessage),
      configs: [],
    };
    if (result.errorCode !== errorCodes.NONE) return topic;
    if (!access.allows('describe-configs', 'topic', result.name)) return { ...topic, ...hiddenConfig };
    const configs = entries
      .ofTopic(new Map(overrides.get(result.name)), result.replicationFactor)
      .map((entry) => describedEntry(entry, deps.describe.topicSettings[entry.name]));
    return { ...topic, configs };
  };
  return { topics: await deps.scheduler.collect([...results, ...errors], translate) };
});

/** An error must not reveal a topic that the client may not describe. The controller does not know the client. */
function withoutHiddenTopic(result: broker.TopicResult, access: Access): broker.TopicResult {
  if (result.errorCode === errorCodes.TOPIC_ALREADY_EXISTS) {
    const refusal = access.refusal([need('describe', 'topic')], { topic: result.name });
    return refusal === undefined ? result : topicResult(result.name, refusal);
  }
  const errorMessage = result.errorMessage.replace(/existing topic: (\S+)/, (text, other: string) =>
    access.allows('describe', 'topic', other) ? text : 'an existing topic',
  );
  return { ...result, errorMessage };
}

/**
 * Creates topics. Forwards the request to the controller, and responds when this broker's metadata shows the topics and
 * every partition has a leader, so that the client can use them immediately. The topic id, chosen by the client or else
 * by this broker, identifies the attempt, so that a retry creates nothing twice.
 */
export async function createTopics(
  deps: AdminDependencies,
  request: broker.CreateTopicsRequest,
): Promise<broker.CreateTopicsResponse> {
  const limits = deps.creationLimits;
  const counts = request.topics.map(
    ({ numPartitions, assignments }) =>
      assignments.length || (numPartitions === -1 ? (limits?.defaultPartitions ?? 1) : numPartitions),
  );
  const refusal = creationRefusal(counts, limits);
  if (refusal !== undefined) return { topics: request.topics.map(({ name }) => topicResult(name, refusal)) };
  return create(deps, { ...request, forBrokers: false });
}

/** Creates the brokers' internal topics. */
export function createInternalTopics(
  deps: AdminDependencies,
  request: broker.CreateTopicsRequest,
): Promise<broker.CreateTopicsResponse> {
  return create(deps, { ...request, forBrokers: true });
}

async function create(
  deps: AdminDependencies,
  request: broker.CreateTopicsRequest,
): Promise<broker.CreateTopicsResponse> {
  const deadlineMs = deadlineOf(deps.clock, request.timeoutMs);
  const topics = request.topics.map((topic) => ({ ...topic, topicId: attemptId(topic.topicId, deps.random) }));
  const forwarded = await deps.forwarder.forward(createTopicsCall, { ...request, topics }, deadlineMs);
  if (!forwarded.ok) return { topics: topics.map(({ name }) => topicResult(name, controllerTimeout)) };
  const { response } = forwarded;
  if (request.validateOnly) return response;
  return { topics: await Promise.all(response.topics.map((result) => untilUsable(deps, result, deadlineMs))) };
}

async function untilUsable(
  deps: AdminDependencies,
  result: broker.TopicResult,
  deadlineMs: number,
): Promise<broker.TopicResult> {
  if (result.errorCode !== errorCodes.NONE) return result;
  const knows = (image: MetadataImage): boolean =>
    image.topicNames.has(result.topicId) || image.deletedTopicIds.has(result.topicId);
  if (!(await awaitVisible(deps, deadlineMs, knows))) {
    const message = 'The topic was created, but the metadata of this broker does not show it yet.';
    return topicError(result.name, 'REQUEST_TIMED_OUT', message);
  }
  // The topic can be used even without leaders: clients retry after LEADER_NOT_AVAILABLE.
  await awaitVisibleBriefly(deps, deadlineMs, (image) => hasLeaders(image, result.topicId));
  return result;
}

function hasLeaders(image: MetadataImage, topicId: string): boolean {
  const topic = topicById(image, topicId);
  if (topic === undefined) return true;
  return topic.partitions.every(({ state }) => {
    const leader = state?.isr.find((member) => member.brokerId === state.leader);
    return leader !== undefined && isAlive(image, leader);
  });
}

/** Runs on the controller. */
export async function createTopicsAtController(
  controller: Controller,
  request: broker.CreateTopicsRequest,
): Promise<broker.CreateTopicsResponse> {
  const duplicates = duplicatesOf(request.topics.map((topic) => topic.name));
  const create = async (topic: broker.NewTopic, index: number): Promise<broker.TopicResult> => {
    if (index >= topicsPerRequestMax) {
      return topicError(topic.name, 'INVALID_REQUEST', `A request can create at most ${topicsPerRequestMax} topics.`);
    }
    if (duplicates.has(topic.name)) return repeatedTopic(topic.name);
    // A client may create the topic of the groups before its first use. The controller adds any missing replicas.
    const isOfGroups = topic.name === groupsTopic;
    const configs = new Map(Object.entries({ ...(isOfGroups && { 'cleanup.policy': 'compact' }), ...topic.configs }));
    if (isOfGroups && configs.get('cleanup.policy')?.trim() !== 'compact') {
      return topicError(
        topic.name,
        'INVALID_CONFIG',
        `'${groupsTopic}' needs cleanup.policy=compact to keep the offsets of groups.`,
      );
    }
    const spec = {
      name: topic.name,
      topicId: topic.topicId,
      numPartitions: topic.numPartitions,
      replicationFactor: topic.replicationFactor,
      assignments: topic.assignments.map((assignment) => assignment.brokerIds),
      configs,
      forBrokers: request.forBrokers || isOfGroups,
      validateOnly: request.validateOnly,
    };
    return topicResult(
      topic.name,
      await asController(controller, (term) => term.createTopic(spec, request.validateOnly)),
    );
  };
  return { topics: await changeEach(request.topics, create) };
}

/** For a client that may create a topic, but not describe its settings. */
const hiddenConfig = {
  topicConfigErrorCode: errorCodes.TOPIC_AUTHORIZATION_FAILED,
  numPartitions: -1,
  replicationFactor: -1,
};

function newTopicError({ name, assignments, configs }: KafkaTopic): broker.TopicResult | undefined {
  const refuse = (error: KafkaErrorName, message: string) => topicError(name, error, message);
  const partitions = new Set(assignments.map(({ partitionIndex }) => partitionIndex));
  const isDense = assignments.every((_, partition) => partitions.has(partition));
  if (!isDense || partitions.size !== assignments.length) {
    return refuse('INVALID_REPLICA_ASSIGNMENT', 'Assigned partitions must be numbered from 0 without gaps.');
  }
  const valueless = configs.find(({ value }) => value === null);
  if (valueless !== undefined) return refuse('INVALID_CONFIG', `The value of '${valueless.name}' is null.`);
  return undefined;
}

function newTopic({ name, numPartitions, replicationFactor, assignments, configs }: KafkaTopic): broker.NewTopic {
  const sorted = [...assignments].sort((a, b) => a.partitionIndex - b.partitionIndex);
  return {
    name,
    topicId: '',
    numPartitions,
    replicationFactor,
    assignments: sorted.map(({ brokerIds }) => ({ brokerIds: [...brokerIds] })),
    configs: Object.fromEntries(configs.map(({ name: key, value }) => [key, value ?? ''])),
  };
}
