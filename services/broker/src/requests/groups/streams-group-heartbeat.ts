import { errorCodes, streamsStatusCodes } from '@naru/kafka-protocol';
import type { broker, groups } from '@naru/rpc';
import type { Refusal } from '../../controller/core/refusal.ts';
import type { CreateTopics, StreamsResult } from '../../groups/coordinator/streams-groups.ts';
import type { Status, StreamsHeartbeat } from '../../groups/streams/group-types.ts';
import { noTasks, taskLists, taskSet } from '../../groups/streams/task-set.ts';
import { noTopology, type Topology, topicsOf } from '../../groups/streams/topology.ts';
import type { Caller } from '../../security/caller.ts';
import { topicsPerRequestMax } from '../admin/admin-dependencies.ts';
import { createTopicsRule } from '../admin/create-topics.ts';
import type { Access } from '../authorization/access.ts';
import { errorFields, type Rule } from '../authorization/acl-rule.ts';
import type { ClientCall } from '../authorization/authorized-call.ts';
import { type Need, need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, type WireError, wireError } from './group-dependencies.ts';
import { heartbeatWaitMsMax, reportIn } from './heartbeat.ts';
import { mayBeReplaced, notCoordinator } from './replaced-coordinator.ts';
import { invalidHeartbeat } from './streams-heartbeat-checks.ts';

type Request = groups.StreamsGroupHeartbeatRequest;
type Response = groups.StreamsGroupHeartbeatResponse;
/** CreateTopics as it is served to clients, with authorization, quotas and the audit log. */
export type CreateTopicsCall = ClientCall<broker.CreateTopicsRequest, broker.CreateTopicsResponse>;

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
export function streamsRefusal(access: Access, group: string, topology: Topology | undefined): Refusal | undefined {
  return access.refusal([membership], { group }) ?? topologyRefusal(access, topology);
}

export const streamsGroupHeartbeatRule: Rule<Request, Response> = {
  needs: [
    membership,
    topologyNeed,
    ...createTopicsRule.needs.map(({ oneOf }) => ({ oneOf, when: 'to create internal topics' })),
  ],
  apply: (access, request, handle) => {
    const refusal = streamsRefusal(access, request.groupId, request.topology);
    return refusal === undefined ? handle(request) : failed(request, errorFields(refusal));
  },
};

/**
 * StreamsGroupHeartbeat (KIP-1071): responds when the changes are replicated. A heartbeat without changes waits until
 * there is an update for the member or `max_wait_ms` has passed.
 */
export async function streamsGroupHeartbeat(
  deps: GroupDependencies,
  request: Request,
  caller: Caller,
  createTopics: CreateTopicsCall,
): Promise<Response> {
  const { groupId, memberId, owned } = request;
  const heartbeat = {
    ...request,
    report: reportIn(request),
    owned: owned === undefined ? noTasks : taskSet(owned),
    clientHost: `/${caller.host}`,
  };
  const maxWaitMs = Math.min(request.maxWaitMs, heartbeatWaitMsMax);
  const result = await serveStreamsHeartbeat(deps, groupId, heartbeat, maxWaitMs, creatingAs(caller, createTopics));
  const { heartbeatIntervalMs, sessionTimeoutMs } = deps.coordinator.settings.streams(groupId);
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

/** The audit log wraps the complete set of calls, so CreateTopics is passed to the heartbeat only when it is served. */
export function withTopicCreation(
  heartbeat: ClientCall<Request, Response, [CreateTopicsCall]>,
  createTopics: CreateTopicsCall,
): ClientCall<Request, Response> {
  const call = (request: Request, caller: Caller) => heartbeat(request, caller, createTopics);
  return Object.assign(call, { needs: heartbeat.needs });
}

/** Shared by both protocols. */
export async function serveStreamsHeartbeat(
  deps: GroupDependencies,
  groupId: string,
  heartbeat: StreamsHeartbeat,
  maxWaitMs: number,
  createTopics: CreateTopics,
): Promise<StreamsResult> {
  const result =
    invalidHeartbeat(heartbeat) ??
    (await deps.coordinator.streamsGroups.heartbeat(groupId, heartbeat, maxWaitMs, createTopics));
  return result.ok && (await mayBeReplaced(deps, groupId)) ? notCoordinator : result;
}

export function creatingAs(caller: Caller, createTopics: CreateTopicsCall): CreateTopics {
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
    const created = await createTopics({ topics, timeoutMs: creationTimeoutMs, validateOnly: false }, caller);
    const refused = created.topics.find(
      ({ errorCode }) => errorCode !== errorCodes.NONE && errorCode !== errorCodes.TOPIC_ALREADY_EXISTS,
    );
    return refused && `Topic ${refused.name} could not be created: ${refused.errorMessage}`.slice(0, problemLengthMax);
  };
}

export function wireStatus({ name, detail }: Status): groups.StreamsStatus {
  return { statusCode: streamsStatusCodes[name], statusDetail: detail };
}

function failed({ memberId, memberEpoch, endpointInformationEpoch }: Request, error: WireError): Response {
  const nothing = { status: [], assignment: undefined, hasEndpoints: false, partitionsByUserEndpoint: [] };
  const intervals = { heartbeatIntervalMs: 0, sessionTimeoutMs: 0 };
  return { ...error, memberId, memberEpoch, endpointInformationEpoch, ...intervals, ...nothing };
}
