import { errorCodes } from '@naru/kafka-protocol';
import { type broker, controllerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { isAlive, topicById } from '../../metadata/metadata-image.ts';
import { theCluster } from '../authorization/access.ts';
import { eachItem, mapAwaitable, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisible,
  awaitVisibleBriefly,
  deadlineOf,
  duplicatesOf,
  forwardingError,
  isNotController,
  topicError,
  topicResult,
  topicsPerRequestMax,
} from './admin-dependencies.ts';
import { attemptId } from './attempt-id.ts';
import { creationRefusal } from './creation-limits.ts';

const creation: Rule<broker.CreateTopicsRequest, broker.CreateTopicsResponse> = eachItem(
  [need('create', 'topic', 'cluster')],
  {
    of: ['topics', 'topics'],
    resources: ({ name }) => ({ topic: name, ...theCluster }),
    refused: ({ name }, refusal) => topicResult(name, refusal),
  },
);

/** A client that may create topics but may not describe this topic does not learn that the topic exists. */
export const createTopicsRule: Rule<broker.CreateTopicsRequest, broker.CreateTopicsResponse> = {
  needs: creation.needs,
  apply: (access, request, handle) =>
    mapAwaitable(creation.apply(access, request, handle), ({ topics }) => ({
      topics: topics.map((result) => {
        const refusal =
          result.errorCode === errorCodes.TOPIC_ALREADY_EXISTS
            ? access.refusal([need('describe', 'topic')], { topic: result.name })
            : undefined;
        return refusal === undefined ? result : topicResult(result.name, refusal);
      }),
    })),
};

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

/** Creates the brokers' internal topics, which clients can neither create nor delete. */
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
  if (!forwarded.ok) return { topics: topics.map(({ name }) => topicResult(name, forwardingError(forwarded))) };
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

/** A large request queues its topics in slices, so that it neither blocks the event loop nor delays other changes. */
const topicsQueuedMax = 500;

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
    if (duplicates.has(topic.name)) {
      return topicError(topic.name, 'INVALID_REQUEST', `Topic '${topic.name}' occurs more than once in the request.`);
    }
    const spec = {
      name: topic.name,
      topicId: topic.topicId,
      numPartitions: topic.numPartitions,
      replicationFactor: topic.replicationFactor,
      assignments: topic.assignments.map((assignment) => assignment.brokerIds),
      configs: new Map(Object.entries(topic.configs)),
      forBrokers: request.forBrokers ?? false,
      validateOnly: request.validateOnly,
    };
    return topicResult(
      topic.name,
      await asController(controller, (term) => term.createTopic(spec, request.validateOnly)),
    );
  };
  const topics: broker.TopicResult[] = [];
  for (let from = 0; from < request.topics.length; from += topicsQueuedMax) {
    const slice = request.topics.slice(from, from + topicsQueuedMax);
    topics.push(...(await Promise.all(slice.map((topic, i) => create(topic, from + i)))));
  }
  return { topics };
}

const createTopicsCall: ControllerCall<broker.CreateTopicsRequest, broker.CreateTopicsResponse> = {
  method: controllerMethods.createTopics,
  answer: createTopicsAtController,
  isNotController,
};
