import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods, controllerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import type { Refusal } from '../../controller/core/refusal.ts';
import { planElections } from '../../controller/core/requested-election.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import { isEndDue } from '../../metadata/log-status.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import { theCluster } from '../authorization/access.ts';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { byTopic, outcomeOf } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisibleBriefly,
  controllerTimeout,
  deadlineOf,
} from './admin-dependencies.ts';
import { isNotControllerFor, partitionResult } from './partition-results.ts';

const electCall: ControllerCall<broker.ElectLeadersRequest, broker.ElectLeadersResponse> = {
  method: controllerMethods.electLeaders,
  answer: electLeadersAtController,
  isNotController: (response) => response.errorCode === errorCodes.NOT_CONTROLLER || isNotControllerFor(response),
};

export const electLeadersApi = defineApi(brokerMethods.electLeaders, {
  cost: largeCost,
  rule: wholeRequest([need('alter', 'cluster')], () => theCluster, failed),
  handle: ({ admin }, request) => electLeaders(admin, request),
  atController: electCall,
  audit: (request, { partitions, errorCode }) => {
    const { unclean } = request;
    if (errorCode !== errorCodes.NONE) return [{ partitions: request.partitions, unclean, errorCode }];
    return partitions.map((each) => ({
      topic: each.topic,
      partition: each.partition,
      unclean,
      errorCode: each.errorCode,
    }));
  },
}).withKafka(apis.electLeaders, [0, 2], async ({ electionType, topicPartitions, timeoutMs }, { call }) => {
  if (electionType !== 0 && electionType !== 1) {
    return { errorCode: errorCodes.INVALID_REQUEST, replicaElectionResults: [] };
  }
  const named = (topicPartitions ?? []).flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  );
  const elected = await call({
    unclean: electionType === 1,
    partitions: named,
    allPartitions: topicPartitions === null,
    timeoutMs,
  });
  const { errorCode, errorMessage } = elected;
  // Version 0 has no top-level error code, so the error is also reported for each partition.
  const results =
    errorCode !== errorCodes.NONE ? named.map((each) => ({ ...each, errorCode, errorMessage })) : elected.partitions;
  return {
    errorCode,
    replicaElectionResults: byTopic(results).map(([topic, partitions]) => ({
      topic,
      partitionResult: partitions.map((result) => ({ partitionId: result.partition, ...outcomeOf(result) })),
    })),
  };
});

/**
 * Elects the preferred leaders or, for partitions without a leader, the best live replica (KIP-460). Responds when this
 * broker's metadata shows the new leaders.
 */
export async function electLeaders(
  deps: AdminDependencies,
  request: broker.ElectLeadersRequest,
): Promise<broker.ElectLeadersResponse> {
  const deadlineMs = deadlineOf(deps.clock, request.timeoutMs);
  // A frozen replica reports nothing, and must leave time for the election.
  if (request.unclean) await awaitVisibleBriefly(deps, (deps.clock.monotonicMs() + deadlineMs) / 2, hasCurrentLogEnds);
  const forwarded = await deps.forwarder.forward(electCall, request, deadlineMs);
  if (!forwarded.ok) return failed(controllerTimeout);
  const { response, mayRepeat } = forwarded;
  const partitions = response.partitions.map((result) => {
    // Detects a retry whose first attempt already elected the leader.
    const isDone = mayRepeat && result.errorCode === errorCodes.ELECTION_NOT_NEEDED;
    return isDone ? partitionResult(result, undefined) : result;
  });
  const elected = partitions.filter((result) => result.errorCode === errorCodes.NONE);
  await awaitVisibleBriefly(deps, deadlineMs, (image) =>
    elected.every((each) => isVisible(image, each, request.unclean)),
  );
  return { ...response, partitions };
}

/** A partition may have just lost its leader. */
function hasCurrentLogEnds({ topics, brokers }: MetadataImage): boolean {
  return [...topics.values()].every(({ partitions }) =>
    partitions.every(
      (each) => each.state?.leader !== noLeader || !each.replicas.some((id) => isEndDue(brokers.get(id), each)),
    ),
  );
}

function isVisible(image: MetadataImage, { topic, partition }: broker.PartitionResult, unclean: boolean): boolean {
  const found = image.topics.get(topic)?.partitions[partition];
  if (found?.state === undefined) return true;
  return unclean ? found.state.leader !== noLeader : found.state.leader === found.replicas[0];
}

/** Runs on the controller. */
async function electLeadersAtController(
  controller: Controller,
  request: broker.ElectLeadersRequest,
): Promise<broker.ElectLeadersResponse> {
  const keys = request.allPartitions ? undefined : request.partitions;
  const kind = request.unclean ? 'unclean' : 'preferred';
  const plan = await asController(controller, (term) =>
    term.change((view, guard, isRepeat) => planElections(view, { kind, keys, isRepeat }, guard)),
  );
  if (!plan.ok) return failed(plan);
  const partitions = plan.results.map((result) => partitionResult(result, result.refusal));
  return { partitions, errorCode: errorCodes.NONE, errorMessage: '' };
}

function failed({ error, message }: Refusal): broker.ElectLeadersResponse {
  return { partitions: [], errorCode: errorCodes[error], errorMessage: message };
}
