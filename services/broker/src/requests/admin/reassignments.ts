import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods, controllerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import type { Controller } from '../../controller/controller.ts';
import { isMoving, type PartitionMove, planMoves } from '../../controller/core/reassignment.ts';
import { withdrawMoves } from '../../controller/core/rebalance-changes.ts';
import { refuse } from '../../controller/core/refusal.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { clusterRefusal, theCluster } from '../authorization/access.ts';
import { errorFields, permissionDenied, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { byTopic, outcomeOf } from '../kafka/wire-values.ts';
import { admitReassignments } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisibleBriefly,
  changeEach,
  controllerTimeout,
  deadlineOf,
} from './admin-dependencies.ts';
import { isNotControllerFor, partitionResult } from './partition-results.ts';

const alterCall: ControllerCall<broker.AlterPartitionReassignmentsRequest, broker.AlterPartitionReassignmentsResponse> =
  {
    method: controllerMethods.alterPartitionReassignments,
    answer: alterPartitionReassignmentsAtController,
    isNotController: isNotControllerFor,
  };

export const alterPartitionReassignmentsApi = defineApi(brokerMethods.alterPartitionReassignments, {
  cost: largeCost,
  rule: wholeRequest(
    [need('alter', 'cluster')],
    () => theCluster,
    (refusal, { partitions }) => ({ partitions: partitions.map((each) => partitionResult(each, refusal)) }),
  ),
  admit: admitReassignments,
  handle: ({ admin }, request) => alterPartitionReassignments(admin, request),
  atController: alterCall,
  audit: ({ partitions }, response) =>
    partitions.map(({ topic, partition, target, cancel }, i) => {
      const errorCode = response.partitions[i]?.errorCode;
      return { topic, partition, ...(cancel ? { cancel } : { target }), errorCode };
    }),
}).withKafka(apis.alterPartitionReassignments, [0, 1], async (request, { call, deps, caller, needs }) => {
  const refusal = clusterRefusal(deps, needs, caller);
  const { topics, timeoutMs, allowReplicationFactorChange } = request;
  if (refusal !== undefined) {
    const error = errorFields(refusal);
    return {
      ...error,
      responses: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map((one) => ({ ...one, ...error })),
      })),
    };
  }
  const altered = await call({
    partitions: topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, replicas }) => {
        return { topic, partition, target: [...(replicas ?? [])], cancel: replicas === null };
      }),
    ),
    timeoutMs,
    keepReplicationFactor: !allowReplicationFactorChange,
  });
  return {
    allowReplicationFactorChange,
    errorCode: errorCodes.NONE,
    responses: byTopic(altered.partitions).map(([name, partitions]) => ({
      name,
      partitions: partitions.map((result) => ({ partitionIndex: result.partition, ...outcomeOf(result) })),
    })),
  };
});

export const listPartitionReassignmentsApi = defineApi(brokerMethods.listPartitionReassignments, {
  cost: largeCost,
  // The response has no error field.
  rule: wholeRequest([need('describe', 'cluster')], () => theCluster, permissionDenied),
  handle: ({ admin }, request) => listPartitionReassignments(admin, request),
  audit: 'none',
}).withKafka(apis.listPartitionReassignments, [0, 0], async ({ topics }, { call, deps, caller, needs }) => {
  const refusal = clusterRefusal(deps, needs, caller);
  if (refusal !== undefined) return { ...errorFields(refusal), topics: [] };
  const named = topics?.flatMap(({ name: topic, partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic, partition })),
  );
  // In Kafka's protocol an empty list means no partitions, whereas the shared handler interprets it as all
  // partitions.
  const isNone = named?.length === 0;
  const { partitions } = isNone ? { partitions: [] } : await call({ partitions: named ?? [] });
  return {
    errorCode: errorCodes.NONE,
    topics: byTopic(partitions).map(([name, moving]) => ({
      name,
      partitions: moving.map(({ partition: partitionIndex, replicas, addingReplicas, removingReplicas }) => {
        return { partitionIndex, replicas, addingReplicas, removingReplicas };
      }),
    })),
  };
});

/**
 * Starts reassignments of partitions to other brokers, or cancels them (KIP-455). Responds when this broker's metadata
 * shows the reassignment, not when it has finished.
 */
async function alterPartitionReassignments(
  deps: AdminDependencies,
  request: broker.AlterPartitionReassignmentsRequest,
): Promise<broker.AlterPartitionReassignmentsResponse> {
  const deadlineMs = deadlineOf(deps.clock, request.timeoutMs);
  const forwarded = await deps.forwarder.forward(alterCall, request, deadlineMs);
  if (!forwarded.ok) return { partitions: request.partitions.map((each) => partitionResult(each, controllerTimeout)) };
  const { response, mayRepeat } = forwarded;
  const partitions = response.partitions.map((result) => {
    // Detects a retry whose first attempt already cancelled the reassignment.
    const isDone = mayRepeat && result.errorCode === errorCodes.NO_REASSIGNMENT_IN_PROGRESS;
    return isDone ? partitionResult(result, undefined) : result;
  });
  const started = request.partitions.filter((_, index) => partitions[index]?.errorCode === errorCodes.NONE);
  await awaitVisibleBriefly(deps, deadlineMs, (image) => started.every((each) => isVisible(image, each)));
  return { partitions };
}

function isVisible(image: MetadataImage, { topic, partition, target, cancel }: broker.PartitionReassignment): boolean {
  const found = image.topics.get(topic)?.partitions[partition];
  if (found === undefined) return true;
  return cancel ? !isMoving(found) : target.every((id) => found.replicas.includes(id));
}

/** Runs on the controller. Partitions of one topic are changed together. */
async function alterPartitionReassignmentsAtController(
  controller: Controller,
  request: broker.AlterPartitionReassignmentsRequest,
): Promise<broker.AlterPartitionReassignmentsResponse> {
  const outcomes = new Map<broker.PartitionReassignment, broker.PartitionResult>();
  await changeEach([...groupBy(request.partitions, (each) => each.topic)], async ([name, wanted]) => {
    const moves = wanted.map(({ partition, target, cancel }): PartitionMove => {
      return { partition, target: cancel ? undefined : target };
    });
    const plan = await asController(controller, (term) =>
      term.change((view, guard, isRepeat) => {
        const topic = view.image.topics.get(name);
        if (topic === undefined || topic.markedForDeletion) {
          return refuse('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${name}' does not exist.`);
        }
        const allowReplicationFactorChange = !request.keepReplicationFactor;
        const planned = planMoves(view, topic, moves, { guard, allowReplicationFactorChange, isRepeat });
        const accepted = planned.results.flatMap(({ partition, refusal }) => (refusal ? [] : [partition]));
        const withdrawal = withdrawMoves(view.image, topic.id, accepted);
        return { ...planned, multis: planned.multis.map((multi) => [...multi, ...withdrawal]) };
      }),
    );
    for (const [index, each] of wanted.entries()) {
      outcomes.set(each, partitionResult(each, plan.ok ? plan.results[index]?.refusal : plan));
    }
  });
  return { partitions: request.partitions.map((each) => outcomes.get(each) as broker.PartitionResult) };
}

/** The ongoing reassignments in this broker's metadata. */
function listPartitionReassignments(
  { publisher }: AdminDependencies,
  request: broker.ListPartitionReassignmentsRequest,
): broker.ListPartitionReassignmentsResponse {
  const { topics } = publisher.image;
  const wanted = request.partitions.length === 0 ? undefined : request.partitions;
  const names =
    wanted ??
    [...topics.values()].flatMap(({ name, partitions }) =>
      [...partitions.keys()].map((partition) => ({ topic: name, partition })),
    );
  const partitions = names.flatMap(({ topic, partition }): broker.OngoingReassignment[] => {
    const found = topics.get(topic)?.partitions[partition];
    if (found === undefined || !isMoving(found)) return [];
    const { replicas, adding, removing } = found;
    return [
      {
        topic,
        partition,
        replicas: [...replicas],
        addingReplicas: [...adding],
        removingReplicas: [...removing],
      },
    ];
  });
  return { partitions };
}
