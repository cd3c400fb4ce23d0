import { errorCodes } from '@naru/kafka-protocol';
import { type broker, controllerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import type { Refusal } from '../../controller/core/refusal.ts';
import { planElections } from '../../controller/core/requested-election.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import { theCluster } from '../authorization/access.ts';
import { type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisibleBriefly,
  deadlineOf,
  forwardingError,
} from './admin-dependencies.ts';
import { isNotControllerFor, partitionResult } from './partition-results.ts';

export const electLeadersRule: Rule<broker.ElectLeadersRequest, broker.ElectLeadersResponse> = wholeRequest(
  [need('alter', 'cluster')],
  () => theCluster,
  failed,
);

/**
 * Elects the preferred leaders or, for partitions without a leader, any live replica (KIP-460). Responds when this
 * broker's metadata shows the new leaders.
 */
export async function electLeaders(
  deps: AdminDependencies,
  request: broker.ElectLeadersRequest,
): Promise<broker.ElectLeadersResponse> {
  const deadlineMs = deadlineOf(deps.clock, request.timeoutMs);
  const forwarded = await deps.forwarder.forward(electCall, request, deadlineMs);
  if (!forwarded.ok) return failed(forwardingError(forwarded));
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

function isVisible(image: MetadataImage, { topic, partition }: broker.PartitionResult, unclean: boolean): boolean {
  const found = image.topics.get(topic)?.partitions[partition];
  if (found?.state === undefined) return true;
  return unclean ? found.state.leader !== noLeader : found.state.leader === found.replicas[0];
}

/** Runs on the controller. */
export async function electLeadersAtController(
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

const electCall: ControllerCall<broker.ElectLeadersRequest, broker.ElectLeadersResponse> = {
  method: controllerMethods.electLeaders,
  answer: electLeadersAtController,
  isNotController: (response) => response.errorCode === errorCodes.NOT_CONTROLLER || isNotControllerFor(response),
};
