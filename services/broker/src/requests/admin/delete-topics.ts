import { errorCodes } from '@naru/kafka-protocol';
import { type broker, controllerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import { eachItem, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisible,
  deadlineOf,
  forwardingError,
  isNotController,
  topicError,
  topicResult,
  topicsPerRequestMax,
} from './admin-dependencies.ts';
import { attemptId } from './attempt-id.ts';

export const deleteTopicsRule: Rule<broker.DeleteTopicsRequest, broker.DeleteTopicsResponse> = eachItem(
  [need('delete', 'topic')],
  { of: ['names', 'topics'], resources: (topic) => ({ topic }), refused: topicResult },
);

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
  if (!forwarded.ok) return { topics: names.map((name) => topicResult(name, forwardingError(forwarded))) };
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
  const remove = async (name: string, index: number): Promise<broker.TopicResult> => {
    if (index >= topicsPerRequestMax) {
      return topicError(name, 'INVALID_REQUEST', `A request can delete at most ${topicsPerRequestMax} topics.`);
    }
    return topicResult(name, await asController(controller, (term) => term.deleteTopic(name, request.requestId)));
  };
  return { topics: await Promise.all(request.names.map(remove)) };
}

const deleteTopicsCall: ControllerCall<broker.DeleteTopicsRequest, broker.DeleteTopicsResponse> = {
  method: controllerMethods.deleteTopics,
  answer: deleteTopicsAtController,
  isNotController,
};
