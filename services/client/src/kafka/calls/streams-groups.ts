import { apis, type Decoded, errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups, RpcError } from '@naru/rpc';
import type { KafkaConnection } from '../connection.ts';
import { assumedSessionMs, needsResponse, notFound } from './consumer-groups.ts';
import { type CallContext, inOrderOf, type Translation, translate, withMessage } from './translation.ts';

type Described = Decoded<typeof apis.streamsGroupDescribe.response.fields>['groups'][number];
type Writable<Value> = { -readonly [Key in keyof Value]: Writable<Value[Key]> };

/** The structs of streams groups have the same fields in both protocols. Only Kafka's are typed as read-only. */
function writable<Value>(value: Value): Writable<Value> {
  return value as Writable<Value>;
}

async function heartbeat(
  request: groups.StreamsGroupHeartbeatRequest,
  { connection, state }: CallContext,
): Promise<groups.StreamsGroupHeartbeatResponse> {
  const member = state.streamsMember;
  if (request.memberEpoch === 0) member.status = [];
  const hasMissedResponse = member.isResponseMissing && request.memberEpoch > 0;
  member.isResponseMissing = true;
  const response = writable(
    await connection.call(apis.streamsGroupHeartbeat, {
      ...request,
      ...(request.owned ?? { activeTasks: [], standbyTasks: [], warmupTasks: [] }),
      rackId: request.rackId || null,
      topology: request.topology ?? null,
      userEndpoint: request.userEndpoint ?? null,
      // Kafka rejects task offsets as long as it does not assign warm-up tasks.
      taskOffsets: null,
    }),
  );
  const { activeTasks, standbyTasks, warmupTasks, partitionsByUserEndpoint } = response;
  let assignment =
    activeTasks === null
      ? undefined
      : { activeTasks, standbyTasks: standbyTasks ?? [], warmupTasks: warmupTasks ?? [] };
  if (response.errorCode === errorCodes.NONE) {
    member.status = response.status ?? member.status;
    if (hasMissedResponse) assignment ??= await assignmentOf(connection, request);
    member.isResponseMissing = false;
  }
  return {
    ...withMessage(response),
    sessionTimeoutMs: assumedSessionMs(response.heartbeatIntervalMs),
    status: member.status,
    assignment,
    hasEndpoints: partitionsByUserEndpoint !== null,
    partitionsByUserEndpoint: partitionsByUserEndpoint ?? [],
  };
}

/**
 * Kafka sends an assignment only when it changes. If that response was lost, the group's description still contains the
 * assignment.
 */
async function assignmentOf(
  connection: KafkaConnection,
  { groupId, memberId }: groups.StreamsGroupHeartbeatRequest,
): Promise<groups.StreamsTasks> {
  const [group] = await describe(connection, [groupId]);
  const assignment = group?.members.find((member) => member.memberId === memberId)?.assignment;
  if (assignment === undefined) throw new RpcError('unavailable', "the coordinator does not name the member's tasks");
  return assignment;
}

/** A broker that does not support the protocol has no such groups. */
async function describe(
  connection: KafkaConnection,
  groupIds: readonly string[],
): Promise<groups.DescribedStreamsGroup[]> {
  const none = groupIds.map((groupId) => ({ ...notFound(groupId), topology: undefined }));
  if (connection.versionOf(apis.streamsGroupDescribe) === undefined) return none;
  const response = await connection.call(apis.streamsGroupDescribe, { groupIds, includeAuthorizedOperations: false });
  if (response.groups[0]?.errorCode === errorCodes.UNSUPPORTED_VERSION) return none;
  return inOrderOf(groupIds, writable(response.groups).map(groupOf), ({ groupId }) => groupId);
}

function groupOf({ topology, members, ...group }: Writable<Described>): groups.DescribedStreamsGroup {
  const subtopologies = (topology?.subtopologies ?? []).map((one) => ({
    ...one,
    sourceTopicRegex: [],
    copartitionGroups: [],
  }));
  return {
    ...withMessage(group),
    state: group.groupState,
    topology: topology === null ? undefined : { epoch: topology.epoch, subtopologies },
    members: members.map((one) => ({ ...one, rackId: one.rackId ?? '', userEndpoint: one.userEndpoint ?? undefined })),
    coordinatorId: -1,
  };
}

export const streamsGroupCalls: readonly Translation[] = [
  translate(groupMethods.streamsGroupHeartbeat, heartbeat, { needsResponse }),
  translate(groupMethods.streamsGroupDescribe, async ({ groupIds }, { connection }) => ({
    groups: await describe(connection, groupIds),
  })),
];
