import { apis, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { StreamsHeartbeat } from '../../../groups/streams/group-types.ts';
import { noTasks, taskLists, taskSet } from '../../../groups/streams/task-set.ts';
import { Access } from '../../authorization/access.ts';
import { errorFields } from '../../authorization/acl-rule.ts';
import { type WireError, wireError } from '../../groups/group-dependencies.ts';
import { streamsGroupDescribeRule } from '../../groups/streams-group-describe.ts';
import {
  creatingAs,
  serveStreamsHeartbeat,
  streamsGroupHeartbeatRule,
  streamsRefusal,
  wireStatus,
} from '../../groups/streams-group-heartbeat.ts';
import { authorizedOperations } from '../authorized-operations.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

type Request = RequestOf<typeof apis.streamsGroupHeartbeat>;
type Response = ResponseOf<typeof apis.streamsGroupHeartbeat>;

const costBytes = 65_536;
/**
 * In Kafka's protocol a heartbeat cannot wait for updates, so a member that is waiting for tasks sends heartbeats more
 * often.
 */
const waitingIntervalMs = 500;
/** The status that a Kafka broker without a plug-in for topology descriptions reports (KIP-1331). */
const descriptionNotStored = 1;

/** Streams groups (KIP-1071): StreamsGroupHeartbeat 0–1, StreamsGroupDescribe 0–1. */
export function streamsGroupApis(deps: KafkaDependencies): readonly KafkaApi[] {
  return [heartbeatApi(deps), describeApi(deps)];
}

function heartbeatApi(deps: KafkaDependencies): KafkaApi {
  const { needs } = streamsGroupHeartbeatRule;
  const options = { versions: [0, 1], needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.streamsGroupHeartbeat, options, async (request, _, caller): Promise<Response> => {
    const { groupId, memberId } = request;
    const refusal = streamsRefusal(new Access(deps.authorizer, caller), groupId, request.topology ?? undefined);
    if (refusal !== undefined) return failed(errorFields(refusal));
    const problem = requestProblem(request);
    if (problem !== undefined) return failed(wireError('INVALID_REQUEST', problem));
    const createTopics = creatingAs(caller, deps.calls.createTopics);
    const result = await serveStreamsHeartbeat(deps.groups, groupId, heartbeatOf(request, caller), 0, createTopics);
    if (!result.ok) return failed(wireError(result.error, result.message));
    const { heartbeatIntervalMs } = deps.groups.coordinator.settings.streams(groupId);
    return {
      errorCode: 0,
      memberId,
      memberEpoch: result.memberEpoch,
      heartbeatIntervalMs: result.isWaiting ? Math.min(heartbeatIntervalMs, waitingIntervalMs) : heartbeatIntervalMs,
      status: result.status.map(wireStatus),
      ...(result.assignment && taskLists(result.assignment)),
      endpointInformationEpoch: result.endpointInformationEpoch,
      partitionsByUserEndpoint: result.endpoints ?? null,
    };
  });
}

function requestProblem({ instanceId, activeTasks, standbyTasks, warmupTasks }: Request): string | undefined {
  if (instanceId !== null) return 'Streams groups have no static members. Remove group.instance.id.';
  const isMixed = [standbyTasks, warmupTasks].some((tasks) => (tasks === null) !== (activeTasks === null));
  return isMixed ? 'A heartbeat must have all three task lists or none.' : undefined;
}

function heartbeatOf(request: Request, caller: KafkaCaller): StreamsHeartbeat {
  const { activeTasks, standbyTasks, rebalanceTimeoutMs } = request;
  return {
    ...request,
    clientId: caller.clientId,
    clientHost: `/${caller.host}`,
    sequence: 0,
    topology: request.topology ?? undefined,
    owned: activeTasks === null || standbyTasks === null ? undefined : taskSet({ activeTasks, standbyTasks }),
    rackId: request.rackId ?? undefined,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? undefined : rebalanceTimeoutMs,
    processId: request.processId ?? undefined,
    userEndpoint: request.userEndpoint ?? undefined,
    clientTags: request.clientTags ?? undefined,
    taskOffsets: request.taskOffsets ?? undefined,
  };
}

function failed(error: WireError): Response {
  return { ...error, memberId: '', memberEpoch: 0, heartbeatIntervalMs: 0, status: [] };
}

function describeApi(deps: KafkaDependencies): KafkaApi {
  const { needs } = streamsGroupDescribeRule;
  const options = { versions: [0, 1], costBytes, needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.streamsGroupDescribe, options, async (request, _, caller) => {
    const described = await deps.calls.streamsGroupDescribe({ groupIds: [...request.groupIds] }, caller);
    const access = new Access(deps.authorizer, caller);
    return {
      groups: described.groups.map((group) => ({
        ...group,
        errorMessage: orNull(group.errorMessage),
        groupState: group.state,
        topologyDescriptionStatus: request.includeTopologyDescription ? descriptionNotStored : 0,
        assignorName: group.errorCode === 0 ? 'sticky' : null,
        members: group.members.map((member) => ({
          ...member,
          rackId: orNull(member.rackId),
          taskEndOffsets: [],
          assignment: member.assignment ?? taskLists(noTasks),
          targetAssignment: member.targetAssignment ?? taskLists(noTasks),
          isClassic: false,
        })),
        ...(request.includeAuthorizedOperations
          ? { authorizedOperations: authorizedOperations(access, 'group', group.groupId) }
          : {}),
      })),
    };
  });
}
