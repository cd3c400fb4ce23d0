import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods, controllerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { eachItem } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { admitPartitions } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisible,
  controllerTimeout,
  deadlineOf,
  duplicatesOf,
  isNotController,
  repeatedTopic,
  topicError,
  topicResult,
  withoutRepeats,
} from './admin-dependencies.ts';
import { attemptId } from './attempt-id.ts';
import { creationRefusal } from './creation-limits.ts';
import { withMutationQuota } from './mutation-quota.ts';

const createPartitionsCall: ControllerCall<broker.CreatePartitionsRequest, broker.CreatePartitionsResponse> = {
  method: controllerMethods.createPartitions,
  answer: createPartitionsAtController,
  isNotController,
};

export const createPartitionsApi = defineApi(brokerMethods.createPartitions, {
  cost: largeCost,
  rule: eachItem([need('alter', 'topic')], {
    of: ['topics', 'topics'],
    resources: ({ name }) => ({ topic: name }),
    refused: ({ name }, refusal) => topicResult(name, refusal),
  }),
  admit: admitPartitions,
  handle: withMutationQuota(createPartitions, {
    items: ({ topics }) => topics,
    withItems: (request, topics) => ({ ...request, topics }),
    nameOf: ({ name }) => name,
    partitionsOf: ({ name, count }, image) => Math.max(0, count - (image.topics.get(name)?.partitions.length ?? 0)),
  }),
  atController: createPartitionsCall,
  audit: (_, { topics }) => topics.map(({ name, errorCode }) => ({ topic: name, errorCode })),
}).withKafka(apis.createPartitions, [0, 3], async ({ topics, timeoutMs, validateOnly }, { call, version }) => {
  const { unique, errors } = withoutRepeats(topics);
  const requested = unique.map(({ name, count, assignments }) => ({
    name,
    count,
    // The shared request cannot tell an empty list from none, so the controller gets an assignment that it rejects.
    assignments: (assignments?.length === 0 ? [{ brokerIds: [] }] : (assignments ?? [])).map(({ brokerIds }) => ({
      brokerIds: [...brokerIds],
    })),
  }));
  const added = await call({ topics: requested, timeoutMs, validateOnly }, version >= 3);
  return {
    results: [...added.topics, ...errors].map(({ name, errorCode, errorMessage }) => ({
      name,
      errorCode,
      errorMessage: orNull(errorMessage),
    })),
  };
});

/**
 * Adds partitions to topics. The partition count can never be reduced. Responds when this broker's metadata shows the
 * new partitions.
 */
export async function createPartitions(
  deps: AdminDependencies,
  request: broker.CreatePartitionsRequest,
): Promise<broker.CreatePartitionsResponse> {
  const deadlineMs = deadlineOf(deps.clock, request.timeoutMs);
  const before = new Map(
    request.topics.map(({ name }) => [name, deps.publisher.image.topics.get(name)?.partitions.length ?? 0]),
  );
  const added = request.topics.map(({ name, count }) => count - (before.get(name) ?? 0));
  const refusal = creationRefusal(added, deps.creationLimits);
  if (refusal !== undefined) return { topics: request.topics.map(({ name }) => topicResult(name, refusal)) };
  const named = { ...request, requestId: attemptId(request.requestId, deps.random) };
  const forwarded = await deps.forwarder.forward(createPartitionsCall, named, deadlineMs);
  if (!forwarded.ok) return { topics: request.topics.map(({ name }) => topicResult(name, controllerTimeout)) };
  const { response, mayRepeat } = forwarded;
  const settle = async (result: broker.TopicResult, index: number): Promise<broker.TopicResult> => {
    const count = request.topics[index]?.count ?? 0;
    // Detects a retry whose first attempt already added the partitions. Newer controllers recognize the retry by its
    // id, but older versions return INVALID_PARTITIONS.
    const isRepeat =
      mayRepeat && result.errorCode === errorCodes.INVALID_PARTITIONS && (before.get(result.name) ?? 0) < count;
    const now = deps.publisher.image.topics.get(result.name);
    if (isRepeat && now?.partitions.length === count) {
      return topicResult(result.name, { ok: true, topicId: now.id, replicas: now.partitions.map((p) => p.replicas) });
    }
    if (result.errorCode !== errorCodes.NONE || request.validateOnly) return result;
    return untilVisible(deps, result, count, deadlineMs);
  };
  return { topics: await Promise.all(response.topics.map(settle)) };
}

async function untilVisible(
  deps: AdminDependencies,
  result: broker.TopicResult,
  count: number,
  deadlineMs: number,
): Promise<broker.TopicResult> {
  const isVisible = (image: MetadataImage): boolean => {
    const topic = image.topics.get(result.name);
    return topic?.id !== result.topicId || topic.partitions.length >= count;
  };
  if (await awaitVisible(deps, deadlineMs, isVisible)) return result;
  const message = 'The partitions were added, but the metadata of this broker does not show them yet.';
  return topicError(result.name, 'REQUEST_TIMED_OUT', message);
}

/** Runs on the controller. */
export async function createPartitionsAtController(
  controller: Controller,
  request: broker.CreatePartitionsRequest,
): Promise<broker.CreatePartitionsResponse> {
  const duplicates = duplicatesOf(request.topics.map((topic) => topic.name));
  const add = async ({ name, count, assignments }: broker.NewPartitions): Promise<broker.TopicResult> => {
    if (duplicates.has(name)) return repeatedTopic(name);
    const replicas = assignments.map((assignment) => assignment.brokerIds);
    const spec = { count, assignments: replicas, requestId: request.requestId, validateOnly: request.validateOnly };
    const change = asController(controller, (term) => term.addPartitions(name, spec, request.validateOnly));
    return topicResult(name, await change);
  };
  return { topics: await Promise.all(request.topics.map(add)) };
}
