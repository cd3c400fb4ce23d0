import { apis, errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { metadataOf } from './lookups.ts';
import { type CallContext, inOrderOf, type Translation, translate, withMessage } from './translation.ts';

interface Assigned {
  readonly topicId: string;
  readonly partitions: readonly number[];
}

/**
 * Kafka does not report the session timeout to members. This is Kafka's default, which by default is also the minimum.
 */
export function assumedSessionMs(heartbeatIntervalMs: number): number {
  return Math.max(45_000, 3 * heartbeatIntervalMs);
}

/**
 * The SDK aborts a heartbeat in order to send a newer one, because Naru holds heartbeats until there is a change. Kafka
 * responds immediately, and may fence a member that has missed a new epoch or whose heartbeats overtake each other.
 */
export function needsResponse({ memberEpoch }: { readonly memberEpoch: number }): boolean {
  return memberEpoch > 0;
}

/** Sends the member's whole state, so that Kafka always responds with the whole assignment. */
async function heartbeat(
  request: groups.ConsumerGroupHeartbeatRequest,
  context: CallContext,
): Promise<groups.ConsumerGroupHeartbeatResponse> {
  const body = {
    ...request,
    instanceId: request.instanceId || null,
    rackId: request.rackId || null,
    subscribedTopicNames: request.subscribedTopics,
    subscribedTopicRegex: request.subscribedTopicRegex || null,
    serverAssignor: request.serverAssignor || null,
    topicPartitions: request.owned,
  };
  const response = await context.connection.call(apis.consumerGroupHeartbeat, body, { min: 1 });
  const assigned = response.assignment?.topicPartitions;
  return {
    ...withMessage(response),
    memberId: response.memberId ?? request.memberId,
    sessionTimeoutMs: assumedSessionMs(response.heartbeatIntervalMs),
    hasAssignment: assigned !== undefined,
    assignment: assigned === undefined ? [] : await withNames(assigned, request.subscribedTopics, context),
  };
}

/** Omits a topic whose name the broker does not know yet. The next heartbeat response contains the topic again. */
async function withNames(
  assigned: readonly Assigned[],
  subscribed: readonly string[],
  { connection, state }: CallContext,
): Promise<groups.MemberPartitions[]> {
  const names = new Map(state.assignedTopics);
  if (assigned.some(({ topicId }) => !names.has(topicId))) {
    for (const { topicId, name } of (await metadataOf(connection, subscribed)).topics) names.set(topicId, name ?? '');
  }
  const named = assigned
    .map((one) => partitionsOf({ ...one, topicName: names.get(one.topicId) ?? '' }))
    .filter(({ topic }) => topic !== '');
  state.assignedTopics = new Map(named.map(({ topicId, topic }) => [topicId, topic]));
  return named;
}

function partitionsOf({
  topicId,
  topicName,
  partitions,
}: Assigned & { readonly topicName: string }): groups.MemberPartitions {
  return { topicId, topic: topicName, partitions: [...partitions] };
}

/** A broker that does not support the protocol has no such groups. */
const describe = translate(groupMethods.consumerGroupDescribe, async ({ groupIds }, { connection }) => {
  if (connection.versionOf(apis.consumerGroupDescribe) === undefined) return { groups: groupIds.map(notFound) };
  const response = await connection.call(apis.consumerGroupDescribe, { groupIds, includeAuthorizedOperations: false });
  if (response.groups[0]?.errorCode === errorCodes.UNSUPPORTED_VERSION) return { groups: groupIds.map(notFound) };
  const described = response.groups.map((group) => ({
    ...withMessage(group),
    state: group.groupState,
    assignor: group.assignorName,
    coordinatorId: -1,
    members: group.members.map((member) => ({
      ...member,
      instanceId: member.instanceId ?? '',
      rackId: member.rackId ?? '',
      subscribedTopics: [...member.subscribedTopicNames],
      subscribedTopicRegex: member.subscribedTopicRegex ?? '',
      assignment: member.assignment.topicPartitions.map(partitionsOf),
      targetAssignment: member.targetAssignment.topicPartitions.map(partitionsOf),
      isClassic: member.memberType === 0,
    })),
  }));
  return { groups: inOrderOf(groupIds, described, ({ groupId }) => groupId) };
});

export function notFound(groupId: string): groups.DescribedConsumerGroup & { members: never[] } {
  const unknown = { groupEpoch: -1, assignmentEpoch: -1, assignor: '', members: [], coordinatorId: -1 };
  return { errorCode: errorCodes.GROUP_ID_NOT_FOUND, errorMessage: '', groupId, state: 'Dead', ...unknown };
}

export const consumerGroupCalls: readonly Translation[] = [
  translate(groupMethods.consumerGroupHeartbeat, heartbeat, { needsResponse }),
  describe,
];
