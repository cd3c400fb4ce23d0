import { apis, errorCodes, zeroUuid } from '@naru/kafka-protocol';
import { type broker, brokerMethods, controllerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { Access, theCluster } from '../authorization/access.ts';
import { eachItem } from '../authorization/acl-rule.ts';
import { type Need, need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull, wireTopicId } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisible,
  controllerTimeout,
  deadlineOf,
  isNotController,
  topicError,
  topicResult,
  topicsPerRequestMax,
} from './admin-dependencies.ts';
import { attemptId } from './attempt-id.ts';
import { withMutationQuota } from './mutation-quota.ts';

const deleteTopicsCall: ControllerCall<broker.DeleteTopicsRequest, broker.DeleteTopicsResponse> = {
  method: controllerMethods.deleteTopics,
  answer: deleteTopicsAtController,
  isNotController,
};

/** A cluster without ACLs must not expose the topics that have some. */
const deletion: Need = {
  oneOf: [...need('delete', 'topic').oneOf, { operation: 'delete', type: 'cluster', isExplicit: true }],
};

export const deleteTopicsApi = defineApi(brokerMethods.deleteTopics, {
  cost: largeCost,
  rule: eachItem([deletion], {
    of: ['names', 'topics'],
    resources: (topic) => ({ topic, ...theCluster }),
    refused: topicResult,
  }),
  handle: withMutationQuota(deleteTopics, {
    items: ({ names }) => names,
    withItems: (request, names) => ({ ...request, names }),
    nameOf: (name) => name,
    partitionsOf: (name, image) => image.topics.get(name)?.partitions.length ?? 0,
  }),
  atController: deleteTopicsCall,
  audit: (_, { topics }) => topics.map(({ name, errorCode }) => ({ topic: name, errorCode })),
}).withKafka(apis.deleteTopics, [0, 6], async ({ topics, topicNames, timeoutMs }, { call, deps, version, caller }) => {
  const requested = version >= 6 ? topics : topicNames.map((name) => ({ name, topicId: zeroUuid }));
  const { image } = deps.admin.publisher;
  const access = new Access(deps.authorizer, caller);
  const targets = resolveTargets(requested, image);
  const valid = targets.flatMap(({ name, id, problem }) => (name === null || problem ? [] : { name, id }));
  const expected = { topics: valid.flatMap(({ name, id }) => (id === undefined ? [] : { name, id })) };
  const deleted = await call({ names: [...new Set(valid.map(({ name }) => name))], expected, timeoutMs }, version >= 5);
  const results = new Map(deleted.topics.map((result) => [result.name, result]));
  return {
    topics: targets.map(({ name, id, problem }) => {
      const topicId = id ?? zeroUuid;
      if (problem) return { name, topicId, errorCode: errorCodes.INVALID_REQUEST, errorMessage: problem };
      const result = name === null ? undefined : results.get(name);
      if (name === null || result === undefined || result.errorCode === errorCodes.UNKNOWN_TOPIC_ID)
        return { name: null, topicId, errorCode: errorCodes.UNKNOWN_TOPIC_ID };
      const { errorCode, errorMessage } = result;
      const isVisible = access.allows('describe', 'topic', name);
      // A client that knows only the id does not learn the name of a topic that it may not describe.
      if (id !== undefined && !isVisible) return { name: null, topicId, errorCode };
      if (errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED && isVisible && !image.topics.has(name)) {
        return { name, topicId, errorCode: errorCodes.UNKNOWN_TOPIC_OR_PARTITION };
      }
      return { name, topicId: id ?? wireTopicId(result.topicId), errorCode, errorMessage: orNull(errorMessage) };
    }),
  };
});

interface Target {
  /** Null for an id that is unknown. */
  readonly name: string | null;
  /** The id in the request. */
  readonly id: string | undefined;
  readonly problem?: string;
}

/** An entry must identify one topic beyond doubt. */
function resolveTargets(
  requested: readonly { readonly name: string | null; readonly topicId: string }[],
  { topicNames }: MetadataImage,
): Target[] {
  return requested.map(({ name, topicId }): Target => {
    const id = topicId === zeroUuid || topicId === '' ? undefined : topicId;
    if (id === undefined) return name === null ? { name, id, problem: 'Specify a topic name or id.' } : { name, id };
    const known = topicNames.get(id) ?? null;
    return name === null || name === known ? { name: known, id } : { name, id, problem: 'The topic has another id.' };
  });
}

/**
 * Deletes topics. Responds when the deletion is committed and this broker's metadata shows it. Brokers that are down
 * delete their logs when they restart and find the record of the deletion.
 */
export async function deleteTopics(
  deps: AdminDependencies,
  request: broker.DeleteTopicsRequest,
): Promise<broker.DeleteTopicsResponse> {
  const deadlineMs = deadlineOf(deps.clock, request.timeoutMs);
  const names = [...new Set(request.names)];
  const known = new Map(names.map((name) => [name, deps.publisher.image.topics.get(name)?.id]));
  const requestId = attemptId(request.requestId, deps.random);
  const forwarded = await deps.forwarder.forward(deleteTopicsCall, { ...request, names, requestId }, deadlineMs);
  if (!forwarded.ok) return { topics: names.map((name) => topicResult(name, controllerTimeout)) };
  const { response, mayRepeat } = forwarded;
  const settle = async (result: broker.TopicResult): Promise<broker.TopicResult> => {
    const topicId = known.get(result.name);
    // Detects a retry whose first attempt already deleted the topic. Newer controllers recognize the retry by its id,
    // but older versions return UNKNOWN_TOPIC_OR_PARTITION.
    const isDone = mayRepeat && topicId !== undefined && result.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION;
    if (result.errorCode !== errorCodes.NONE && !isDone) return result;
    return untilDeleted(
      deps,
      isDone ? { ...result, topicId, errorCode: errorCodes.NONE, errorMessage: '' } : result,
      deadlineMs,
    );
  };
  return { topics: await Promise.all(response.topics.map(settle)) };
}

async function untilDeleted(
  deps: AdminDependencies,
  result: broker.TopicResult,
  deadlineMs: number,
): Promise<broker.TopicResult> {
  if (await awaitVisible(deps, deadlineMs, (image) => !image.topicNames.has(result.topicId))) return result;
  const message = 'The topic was deleted, but the metadata of this broker still shows it.';
  return topicError(result.name, 'REQUEST_TIMED_OUT', message);
}

/** Runs on the controller. */
export async function deleteTopicsAtController(
  controller: Controller,
  request: broker.DeleteTopicsRequest,
): Promise<broker.DeleteTopicsResponse> {
  const ids = new Map(request.expected?.topics.map(({ name, id }) => [name, id]));
  const remove = async (name: string, index: number): Promise<broker.TopicResult> => {
    if (index >= topicsPerRequestMax) {
      return topicError(name, 'INVALID_REQUEST', `A request can delete at most ${topicsPerRequestMax} topics.`);
    }
    return topicResult(
      name,
      await asController(controller, (term) => term.deleteTopic(name, request.requestId, ids.get(name))),
    );
  };
  return { topics: await Promise.all(request.names.map(remove)) };
}
