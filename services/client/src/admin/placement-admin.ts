import { errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { toController } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { KafkaError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkPartitions, mustBe } from '../usage.ts';
import { checkReassignments } from './admin-usage.ts';
import type { TimeLimit } from './call-runner.ts';
import { controllerMoved } from './conversions.ts';
import type {
  ElectionType,
  OngoingReassignment,
  PartitionOutcome,
  PartitionReassignmentTarget,
} from './placement-results.ts';

/** Elections and reassignments. Requests go to the controller, which has the latest assignment. */
export class PlacementAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async elect(
    type: ElectionType,
    partitions: readonly TopicPartition[] | undefined,
    limit: TimeLimit,
  ): Promise<PartitionOutcome[]> {
    mustBe(type === 'preferred' || type === 'unclean', "electLeaders takes 'preferred' or 'unclean', then partitions");
    if (partitions !== undefined) checkPartitions("electLeaders('preferred', partitions)", partitions);
    const timeoutMs = limit.timeoutMs();
    const request = {
      unclean: type === 'unclean',
      partitions: toNames(partitions ?? []),
      allPartitions: partitions === undefined,
      timeoutMs,
    };
    const check = (response: broker.ElectLeadersResponse): KafkaError | undefined =>
      controllerMoved([response, ...response.partitions]);
    let isOutcomeUnknown = false;
    const response = await this.#cluster.calls.send(toController, brokerMethods.electLeaders, request, {
      deadlineMs: limit.deadlineMs(),
      check,
      onUnknownOutcome: () => {
        isOutcomeUnknown = true;
      },
    });
    if (response.errorCode !== 0) throw errorFromCode(response.errorCode, response.errorMessage, {});
    return response.partitions.map((result) =>
      toOutcome(result, isOutcomeUnknown ? errorCodes.ELECTION_NOT_NEEDED : 0),
    );
  }

  async reassign(
    targets: readonly PartitionReassignmentTarget[],
    options: { readonly allowReplicationFactorChange?: boolean | undefined },
    limit: TimeLimit,
  ): Promise<PartitionOutcome[]> {
    checkReassignments(targets);
    const timeoutMs = limit.timeoutMs();
    const keepReplicationFactor = options.allowReplicationFactorChange === false;
    const partitions = targets.map(({ topic, partition, replicas }) => {
      return { topic, partition, target: [...(replicas ?? [])], cancel: replicas === undefined || replicas === null };
    });
    const request = { partitions, timeoutMs, keepReplicationFactor };
    let isOutcomeUnknown = false;
    const response = await this.#cluster.calls.send(toController, brokerMethods.alterPartitionReassignments, request, {
      deadlineMs: limit.deadlineMs(),
      check: ({ partitions: results }) => controllerMoved(results),
      onUnknownOutcome: () => {
        isOutcomeUnknown = true;
      },
    });
    const done = isOutcomeUnknown ? errorCodes.NO_REASSIGNMENT_IN_PROGRESS : 0;
    return response.partitions.map((result) => toOutcome(result, done));
  }

  async list(partitions: readonly TopicPartition[] | undefined, limit: TimeLimit): Promise<OngoingReassignment[]> {
    if (partitions !== undefined) checkPartitions('listPartitionReassignments', partitions);
    const deadlineMs = limit.deadlineMs();
    if (partitions?.length === 0) return [];
    const response = await this.#cluster.calls.send(
      toController,
      brokerMethods.listPartitionReassignments,
      { partitions: toNames(partitions ?? []) },
      { deadlineMs },
    );
    return response.partitions;
  }
}

function toNames(partitions: readonly TopicPartition[]): broker.PartitionName[] {
  return partitions.map(({ topic, partition }) => ({ topic, partition }));
}

/** `doneCode` is the error that a retry receives if an earlier attempt succeeded but its response was lost. */
function toOutcome(result: broker.PartitionResult, doneCode: number): PartitionOutcome {
  const { topic, partition, errorCode, errorMessage } = result;
  const error =
    errorCode === 0 || errorCode === doneCode
      ? undefined
      : errorFromCode(errorCode, errorMessage, { topic, partition });
  return { topic, partition, error };
}
