import { apis, errorCodes, type RequestOf, type ResponseOf, streamsStatusCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import type { Refusal } from '../../controller/core/refusal.ts';
import type { CreateTopics, StreamsResult } from '../../groups/coordinator/streams-groups.ts';
import type { Status, StreamsHeartbeat } from '../../groups/streams/group-types.ts';
import { noTasks, taskLists, taskSet } from '../../groups/streams/task-set.ts';
import { noTopology, type Topology, topicsOf } from '../../groups/streams/topology.ts';
import type { Caller } from '../../security/caller.ts';
import { topicsPerRequestMax } from '../admin/admin-dependencies.ts';
import { createTopicsApi } from '../admin/create-topics.ts';
import { Access } from '../authorization/access.ts';
import { errorFields } from '../authorization/acl-rule.ts';
import { type Need, need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import type { KafkaCaller } from '../kafka/kafka-api.ts';
import { admitMember, withAdmittedHints } from '../limits/group-growth.ts';
import { smallCost } from '../limits/request-costs.ts';
import type { RequestDependencies } from '../request-dependencies.ts';
import { fromCoordinator, notCoordinator, ofMembership } from '../response-source.ts';
import { noError, type WireError, wireError } from './group-dependencies.ts';
import { heartbeatWaitMsMax, reportIn } from './heartbeat.ts';
import { invalidHeartbeat } from './streams-heartbeat-checks.ts';

type Request = groups.StreamsGroupHeartbeatRequest;
type Response = groups.StreamsGroupHeartbeatResponse;

const creationTimeoutMs = 10_000;
const brokerDefault = -1;
/** The problem is part of a status, which is sent with every heartbeat. */
const problemLengthMax = 2_000;

const membership = need('read', 'group');
export const topologyNeed: Need = { ...need('describe', 'topic'), when: 'of its topology' };

export function topologyRefusal(access: Access, topology: Topology = noTopology): Refusal | undefined {
  const hidden = [...topicsOf(topology)].find((topic) => !access.meets([topologyNeed], { topic }));
  return hidden === undefined ? undefined : access.refusal([topologyNeed], { topic: hidden });
}

/** Shared by both protocols. */
function streamsRefusal(access: Access, group: string, topology: Topology | undefined): Refusal | undefined {
  return access.refusal([membership], { group }) ?? topologyRefusal(access, topology);
}

type KafkaRequest = RequestOf<typeof apis.streamsGroupHeartbeat>;
type KafkaResponse = ResponseOf<typeof apis.streamsGroupHeartbeat>;
/**
 * In Kafka's protocol a heartbeat cannot wait for updates, so a member that is waiting for tasks sends heartbeats more
 * often.
 */
const waitingIntervalMs = 500;

export const streamsGroupHeartbeatApi = defineApi(groupMethods.streamsGroupHeartbeat, {
  cost: smallCost,
  source: ofMembership,
  rule: {
    needs: [
      membership,
      topologyNeed,
      ...createTopicsApi.rule.needs.map(({ oneOf }) => ({ oneOf, when: 'to create internal topics' })),
    ],
    apply: (access, request, handle) => {
      const refusal = streamsRefusal(access, request.groupId, request.topology);
      return refusal === undefined ? handle(request) : failed(request, errorFields(refusal));
    },
  },
  admit: admitMember('streams'),
  handle: streamsGroupHeartbeat,
  audit: 'none',
}).withKafka(apis.streamsGroupHeartbeat, [0, 1], async (request, { deps, caller }): Promise<KafkaResponse> => {
  const { groupId, memberId } = request;
  const refusal =
    streamsRefusal(new Access(deps.authorizer, caller), groupId, request.topology ?? undefined) ??
    admitMember('streams')(deps, request, caller);
  if (refusal !== undefined) return failedInKafka(errorFields(refusal));
  const problem = requestProblem(request);
  if (problem !== undefined) return failedInKafka(wireError('INVALID_REQUEST', problem));
  const serve = () => serveStreamsHeartbeat(deps, groupId, heartbeatOf(request, caller), 0, caller);
  const result = await fromCoordinator(deps, caller, ofMembership(request), serve, () => notCoordinator);
  if (!result.ok) return failedInKafka(wireError(result.error, result.message));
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

/**
 * StreamsGroupHeartbeat (KIP-1071): responds when the changes are replicated. A heartbeat without changes waits until
 * there is an update for the member or `max_wait_ms` has passed.
 */
async function streamsGroupHeartbeat(deps: RequestDependencies, request: Request, caller: Caller): Promise<Response> {
  const { groupId, memberId, owned } = request;
  const heartbeat = {
    ...request,
    report: reportIn(request),
    owned: owned === undefined ? noTasks : taskSet(owned),
    clientHost: `/${caller.host}`,
  };
  const maxWaitMs = Math.min(request.maxWaitMs, heartbeatWaitMsMax);
  const result = await serveStreamsHeartbeat(deps, groupId, heartbeat, maxWaitMs, caller);
  const { heartbeatIntervalMs, sessionTimeoutMs } = deps.groups.coordinator.settings.streams(groupId);
  const intervals = { heartbeatIntervalMs, sessionTimeoutMs };
  if (!result.ok) return { ...failed(request, wireError(result.error, result.message)), ...intervals };
  return {
    ...noError,
    memberId,
    memberEpoch: result.memberEpoch,
    ...intervals,
    status: result.status.map(wireStatus),
    assignment: result.assignment && taskLists(result.assignment),
    endpointInformationEpoch: result.endpointInformationEpoch,
    hasEndpoints: result.endpoints !== undefined,
    partitionsByUserEndpoint: result.endpoints ?? [],
  };
}

/** Shared by both protocols. */
async function serveStreamsHeartbeat(
  deps: RequestDependencies,
  groupId: string,
  heartbeat: StreamsHeartbeat,
  maxWaitMs: number,
  caller: Caller,
): Promise<StreamsResult> {
  const { coordinator } = deps.groups;
  const invalid = invalidHeartbeat(heartbeat);
  if (invalid !== undefined) return invalid;
  const admitted = withAdmittedHints(deps, groupId, heartbeat, caller);
  const result = await coordinator.streamsGroups.heartbeat(groupId, admitted, maxWaitMs, creatingAs(deps, caller));
  if (!result.ok) return result;
  if (result.status.length === 0 && !result.endpoints?.length) return result;
  // The status and the endpoints name topics of the group's topology, which only a first heartbeat contains.
  const found = coordinator.shardFor(groupId);
  if (!found.ok) return found;
  const topology = found.shard.streamsGroups.get(groupId)?.state.topology;
  if (topologyRefusal(new Access(deps.authorizer, caller), topology) === undefined) return result;
  const detail = 'The details need Describe on all topics of the topology.';
  return { ...result, status: result.status.map(({ name }) => ({ name, detail })), endpoints: result.endpoints && [] };
}

/** Creates topics on behalf of a client, so that its ACLs and quotas apply and the audit log names it. */
function creatingAs(deps: RequestDependencies, caller: Caller): CreateTopics {
  return async (missing) => {
    const topics = missing
      .slice(0, topicsPerRequestMax)
      .map(({ name, partitions, replicationFactor, topicConfigs }) => ({
        name,
        topicId: '',
        numPartitions: partitions,
        replicationFactor: replicationFactor > 0 ? replicationFactor : brokerDefault,
        assignments: [],
        configs: Object.fromEntries(topicConfigs.map(({ key, value }) => [key, value])),
      }));
    const created = await createTopicsApi.call(
      deps,
      { topics, timeoutMs: creationTimeoutMs, validateOnly: false },
      caller,
    );
    const refused = created.topics.find(
      ({ errorCode }) => errorCode !== errorCodes.NONE && errorCode !== errorCodes.TOPIC_ALREADY_EXISTS,
    );
    return refused && `Topic ${refused.name} could not be created: ${refused.errorMessage}`.slice(0, problemLengthMax);
  };
}

function wireStatus({ name, detail }: Status): groups.StreamsStatus {
  return { statusCode: streamsStatusCodes[name], statusDetail: detail };
}

function failed({ memberId, memberEpoch, endpointInformationEpoch }: Request, error: WireError): Response {
  const nothing = { status: [], assignment: undefined, hasEndpoints: false, partitionsByUserEndpoint: [] };
  const intervals = { heartbeatIntervalMs: 0, sessionTimeoutMs: 0 };
  return { ...error, memberId, memberEpoch, endpointInformationEpoch, ...intervals, ...nothing };
}

function requestProblem({ instanceId, activeTasks, standbyTasks, warmupTasks }: KafkaRequest): string | undefined {
  if (instanceId !== null) return 'Streams groups have no static members. Remove group.instance.id.';
  const isMixed = [standbyTasks, warmupTasks].some((tasks) => (tasks === null) !== (activeTasks === null));
  return isMixed ? 'A heartbeat must have all three task lists or none.' : undefined;
}

function heartbeatOf(request: KafkaRequest, caller: KafkaCaller): StreamsHeartbeat {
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

function failedInKafka(error: WireError): KafkaResponse {
  return { ...error, memberId: '', memberEpoch: 0, heartbeatIntervalMs: 0, status: [] };
}
