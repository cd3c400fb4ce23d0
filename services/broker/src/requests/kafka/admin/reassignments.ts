import { apis, errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { electLeadersRule } from '../../admin/elect-leaders.ts';
import { alterPartitionReassignmentsRule, listPartitionReassignmentsRule } from '../../admin/reassignments.ts';
import { clusterRefusal } from '../../authorization/access.ts';
import { errorFields } from '../../authorization/acl-rule.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

const costBytes = 65_536;

/** ElectLeaders 0–2. */
export function electLeadersApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 2],
    costBytes,
    needs: electLeadersRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(
    apis.electLeaders,
    options,
    async ({ electionType, topicPartitions, timeoutMs }, version, caller) => {
      if (electionType !== 0 && electionType !== 1) {
        return { errorCode: errorCodes.INVALID_REQUEST, replicaElectionResults: [] };
      }
      const named = (topicPartitions ?? []).flatMap(({ topic, partitions }) =>
        partitions.map((partition) => ({ topic, partition })),
      );
      const elected = await deps.calls.electLeaders(
        {
          unclean: electionType === 1,
          partitions: named,
          allPartitions: topicPartitions === null,
          timeoutMs,
        },
        caller,
      );
      const { errorCode, errorMessage } = elected;
      // Version 0 has no top-level error code, so the error is reported for each partition.
      const results =
        version === 0 && errorCode !== errorCodes.NONE
          ? named.map((each) => ({ ...each, errorCode, errorMessage }))
          : elected.partitions;
      return {
        errorCode,
        replicaElectionResults: byTopic(results).map(([topic, partitions]) => ({
          topic,
          partitionResult: partitions.map((result) => ({ partitionId: result.partition, ...outcomeOf(result) })),
        })),
      };
    },
  );
}

/** AlterPartitionReassignments 0–1. */
export function alterPartitionReassignmentsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 1],
    costBytes,
    needs: alterPartitionReassignmentsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.alterPartitionReassignments, options, async (request, _, caller) => {
    const refusal = clusterRefusal(deps, alterPartitionReassignmentsRule.needs, caller);
    if (refusal !== undefined) return { ...errorFields(refusal), responses: [] };
    const { topics, timeoutMs, allowReplicationFactorChange } = request;
    const altered = await deps.calls.alterPartitionReassignments(
      {
        partitions: topics.flatMap(({ name: topic, partitions }) =>
          partitions.map(({ partitionIndex: partition, replicas }) => {
            return { topic, partition, target: [...(replicas ?? [])], cancel: replicas === null };
          }),
        ),
        timeoutMs,
        keepReplicationFactor: !allowReplicationFactorChange,
      },
      caller,
    );
    return {
      allowReplicationFactorChange,
      errorCode: errorCodes.NONE,
      responses: byTopic(altered.partitions).map(([name, partitions]) => ({
        name,
        partitions: partitions.map((result) => ({ partitionIndex: result.partition, ...outcomeOf(result) })),
      })),
    };
  });
}

/** ListPartitionReassignments 0. */
export function listPartitionReassignmentsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 0],
    costBytes,
    needs: listPartitionReassignmentsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.listPartitionReassignments, options, async ({ topics }, _, caller) => {
    const refusal = clusterRefusal(deps, listPartitionReassignmentsRule.needs, caller);
    if (refusal !== undefined) return { ...errorFields(refusal), topics: [] };
    const named = topics?.flatMap(({ name: topic, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ topic, partition })),
    );
    // In Kafka's protocol an empty list means no partitions, whereas the shared handler interprets it as all
    // partitions.
    const isNone = named?.length === 0;
    const { partitions } = isNone
      ? { partitions: [] }
      : await deps.calls.listPartitionReassignments({ partitions: named ?? [] }, caller);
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
}

function byTopic<Each extends { readonly topic: string }>(all: readonly Each[]): [string, Each[]][] {
  return [...groupBy(all, ({ topic }) => topic)];
}

function outcomeOf({ errorCode, errorMessage }: Omit<broker.PartitionResult, 'topic' | 'partition'>) {
  return { errorCode, errorMessage: orNull(errorMessage) };
}
