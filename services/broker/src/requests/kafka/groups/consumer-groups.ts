import { apis } from '@naru/kafka-protocol';
import { randomUuid } from '@naru/runtime';
import { timesOf } from '../../../groups/server-assigned/group-types.ts';
import { partitionSet, topicPartitions } from '../../../groups/server-assigned/partition-set.ts';
import { Access } from '../../authorization/access.ts';
import { errorFields } from '../../authorization/acl-rule.ts';
import { consumerGroupDescribeRule } from '../../groups/consumer-group-describe.ts';
import { heartbeatNeeds, heartbeatOrLeave, heartbeatRefusal, memberOf } from '../../groups/consumer-group-heartbeat.ts';
import { wireError } from '../../groups/group-dependencies.ts';
import { authorizedOperations } from '../authorized-operations.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

const costBytes = 65_536;
/**
 * Since this version, members generate their own ids (KIP-1082). In earlier versions, the coordinator generates them.
 */
const ownMemberIdVersion = 1;
const joinEpoch = 0;
const memberTypes = { classic: 0, consumer: 1 };

/** Server-assigned groups (KIP-848): ConsumerGroupHeartbeat 0–1, ConsumerGroupDescribe 0–1. */
export function consumerGroupApis(deps: KafkaDependencies): readonly KafkaApi[] {
  return [heartbeatApi(deps), describeApi(deps)];
}

function heartbeatApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 1], needs: heartbeatNeeds, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.consumerGroupHeartbeat, options, async (request, version, caller) => {
    const access = new Access(deps.authorizer, caller);
    const refusal = heartbeatRefusal(access, request.groupId, request.subscribedTopicNames ?? undefined);
    if (refusal !== undefined) return { ...errorFields(refusal), memberEpoch: 0, heartbeatIntervalMs: 0 };
    const { memberEpoch, rebalanceTimeoutMs, topicPartitions: owned } = request;
    const isNameless = request.memberId === '' && memberEpoch === joinEpoch && version < ownMemberIdVersion;
    const heartbeat = {
      memberId: isNameless ? randomUuid(deps.admin.random) : request.memberId,
      memberEpoch,
      instanceId: request.instanceId ?? '',
      rackId: request.rackId ?? undefined,
      rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? undefined : rebalanceTimeoutMs,
      topics: request.subscribedTopicNames ?? undefined,
      topicPattern: request.subscribedTopicRegex ?? undefined,
      assignor: request.serverAssignor ?? undefined,
      owned: owned === null ? undefined : partitionSet(owned),
      clientId: caller.clientId,
      ...memberOf(caller, deps.authorizer),
      sequence: 0,
    };
    const { heartbeatIntervalMs } = timesOf(deps.groups.coordinator.settings.serverAssigned, request.groupId);
    const result = await heartbeatOrLeave(deps.groups, request.groupId, heartbeat, 0);
    if (!result.ok) return { ...wireError(result.error, result.message), memberEpoch: 0, heartbeatIntervalMs: 0 };
    const { memberId, assignment } = result;
    return {
      errorCode: 0,
      memberId,
      memberEpoch: result.memberEpoch,
      heartbeatIntervalMs,
      assignment: assignment === undefined ? null : { topicPartitions: topicPartitions(assignment) },
    };
  });
}

function describeApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 1],
    costBytes,
    needs: consumerGroupDescribeRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(
    apis.consumerGroupDescribe,
    options,
    async ({ groupIds, includeAuthorizedOperations }, _, caller) => {
      const described = await deps.calls.consumerGroupDescribe({ groupIds: [...groupIds] }, caller);
      const access = new Access(deps.authorizer, caller);
      return {
        groups: described.groups.map((group) => ({
          ...group,
          errorMessage: orNull(group.errorMessage),
          groupState: group.state,
          assignorName: group.assignor,
          members: group.members.map((member) => ({
            ...member,
            instanceId: orNull(member.instanceId),
            rackId: orNull(member.rackId),
            subscribedTopicNames: member.subscribedTopics,
            subscribedTopicRegex: orNull(member.subscribedTopicRegex),
            assignment: { topicPartitions: member.assignment.map(named) },
            targetAssignment: { topicPartitions: member.targetAssignment.map(named) },
            memberType: member.isClassic ? memberTypes.classic : memberTypes.consumer,
          })),
          ...(includeAuthorizedOperations
            ? { authorizedOperations: authorizedOperations(access, 'group', group.groupId) }
            : {}),
        })),
      };
    },
  );
}

function named({ topicId, topic, partitions }: { topicId: string; topic: string; partitions: number[] }) {
  return { topicId, topicName: topic, partitions };
}
