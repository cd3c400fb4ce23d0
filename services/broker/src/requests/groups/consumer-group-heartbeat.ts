import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { randomUuid } from '@naru/runtime';
import type { Refusal } from '../../controller/core/refusal.ts';
import { isTooLong } from '../../groups/coordinator/coordinator-settings.ts';
import type { HeartbeatResult } from '../../groups/coordinator/server-assigned-groups.ts';
import { type MemberHeartbeat, timesOf } from '../../groups/server-assigned/group-types.ts';
import { partitionSet, topicPartitions } from '../../groups/server-assigned/partition-set.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { Access } from '../authorization/access.ts';
import { errorFields } from '../authorization/acl-rule.ts';
import { type Need, type Needs, need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { admitMember } from '../limits/group-growth.ts';
import { smallCost } from '../limits/request-costs.ts';
import { fromCoordinator, notCoordinator, ofMembership } from '../response-source.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';
import { heartbeatWaitMsMax } from './heartbeat.ts';
import { memberPartitions, withoutHiddenNames } from './member-partitions.ts';

const joinEpoch = 0;
const leaveEpoch = -1;
const awayEpoch = -2;
export const topicsMax = 10_000;

const membership = need('read', 'group');
const subscription: Need = { ...need('describe', 'topic'), when: 'of its subscription' };

export const heartbeatNeeds: Needs = [membership, subscription];

/** Shared by both protocols. */
export function heartbeatRefusal(
  access: Access,
  group: string,
  topics: readonly string[] | undefined,
): Refusal | undefined {
  const refusal = access.refusal([membership], { group });
  if (refusal !== undefined || topics === undefined) return refusal;
  for (const topic of topics) {
    const hidden = access.refusal([subscription], { topic });
    if (hidden !== undefined) return hidden;
  }
  return undefined;
}

/**
 * Since this version, members generate their own ids (KIP-1082). In earlier versions, the coordinator generates them.
 */
const ownMemberIdVersion = 1;

export const consumerGroupHeartbeatApi = defineApi(groupMethods.consumerGroupHeartbeat, {
  cost: smallCost,
  source: ofMembership,
  rule: {
    needs: heartbeatNeeds,
    apply: (access, request, handle) => {
      const refusal = heartbeatRefusal(access, request.groupId, request.subscribedTopics);
      if (refusal === undefined) return handle(request);
      const { memberId, memberEpoch } = request;
      const intervals = { heartbeatIntervalMs: 0, sessionTimeoutMs: 0 };
      return { ...errorFields(refusal), memberId, memberEpoch, ...intervals, hasAssignment: false, assignment: [] };
    },
  },
  admit: admitMember('consumer'),
  handle: ({ authorizer, groups }, request, caller) =>
    consumerGroupHeartbeat(groups, request, memberOf(caller, authorizer)),
  audit: 'none',
}).withKafka(apis.consumerGroupHeartbeat, [0, 1], async (request, { deps, version, caller }) => {
  const access = new Access(deps.authorizer, caller);
  const refusal =
    heartbeatRefusal(access, request.groupId, request.subscribedTopicNames ?? undefined) ??
    admitMember('consumer')(deps, request, caller);
  if (refusal !== undefined) return { ...errorFields(refusal), memberEpoch: 0, heartbeatIntervalMs: 0 };
  const { memberEpoch, rebalanceTimeoutMs, topicPartitions: owned } = request;
  if (request.groupId === '')
    return {
      ...wireError('INVALID_REQUEST', 'The group id must not be empty.'),
      memberEpoch: 0,
      heartbeatIntervalMs: 0,
    };
  const hasSubscription = request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null;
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
    repeatsAssignment: rebalanceTimeoutMs !== -1 && hasSubscription && owned !== null,
  };
  const { heartbeatIntervalMs } = timesOf(deps.groups.coordinator.settings.serverAssigned, request.groupId);
  const serve = () => heartbeatOrLeave(deps.groups, request.groupId, heartbeat, 0);
  const result = await fromCoordinator(deps, caller, ofMembership(request), serve, () => notCoordinator);
  if (!result.ok) return { ...wireError(result.error, result.message), memberEpoch: 0, heartbeatIntervalMs: 0 };
  const { memberId, assignment } = result;
  return {
    errorCode: 0,
    memberId,
    memberEpoch: result.memberEpoch,
    heartbeatIntervalMs: memberEpoch < 0 ? 0 : heartbeatIntervalMs,
    assignment: assignment === undefined ? null : { topicPartitions: topicPartitions(assignment) },
  };
});

/** The properties of a member that come from its connection rather than from the heartbeat request. */
function memberOf(caller: Caller, authorizer: Authorizer): Pick<MemberHeartbeat, 'clientHost' | 'view'> {
  const { principal, host, listener } = caller;
  const view = {
    name: JSON.stringify([principal, host, listener]),
    shows: (topic: string) => authorizer.allows(caller, 'describe', 'topic', topic),
  };
  return { clientHost: `/${host}`, view };
}

/**
 * ConsumerGroupHeartbeat (KIP-848): responds when the changes are replicated. A heartbeat without changes waits until
 * there is an update for the member or `max_wait_ms` has passed.
 */
async function consumerGroupHeartbeat(
  deps: GroupDependencies,
  request: groups.ConsumerGroupHeartbeatRequest,
  member: Pick<MemberHeartbeat, 'clientHost' | 'view'>,
): Promise<groups.ConsumerGroupHeartbeatResponse> {
  const { groupId, rackId, rebalanceTimeoutMs, subscribedTopics: topics, owned, maxWaitMs, ...rest } = request;
  const heartbeat: MemberHeartbeat = {
    ...rest,
    rackId,
    rebalanceTimeoutMs,
    topics,
    topicPattern: request.subscribedTopicRegex,
    assignor: request.serverAssignor,
    owned: partitionSet(owned),
    ...member,
  };
  const result = await heartbeatOrLeave(deps, groupId, heartbeat, Math.min(maxWaitMs, heartbeatWaitMsMax));
  const { heartbeatIntervalMs, sessionTimeoutMs } = timesOf(deps.coordinator.settings.serverAssigned, groupId);
  const intervals = { heartbeatIntervalMs, sessionTimeoutMs };
  const { memberId, memberEpoch } = request;
  if (!result.ok) {
    const error = wireError(result.error, result.message);
    return { ...error, memberId, memberEpoch, ...intervals, hasAssignment: false, assignment: [] };
  }
  const { assignment } = result;
  return {
    ...noError,
    memberId: result.memberId,
    memberEpoch: result.memberEpoch,
    ...intervals,
    hasAssignment: assignment !== undefined,
    assignment:
      assignment === undefined
        ? []
        : withoutHiddenNames(memberPartitions(assignment, deps.coordinator.publisher.image), member.view.shows),
  };
}

/** Shared by both protocols. Undefined fields of the heartbeat are unchanged. */
async function heartbeatOrLeave(
  deps: GroupDependencies,
  groupId: string,
  heartbeat: MemberHeartbeat,
  maxWaitMs: number,
): Promise<HeartbeatResult> {
  if (isMalformed(heartbeat)) return { ok: false, error: 'INVALID_REQUEST' };
  const { memberId, instanceId, memberEpoch } = heartbeat;
  const { serverAssignedGroups } = deps.coordinator;
  if (memberEpoch < 0) return serverAssignedGroups.leave(groupId, memberId, instanceId, memberEpoch);
  return serverAssignedGroups.heartbeat(groupId, heartbeat, maxWaitMs);
}

function isMalformed(heartbeat: MemberHeartbeat): boolean {
  const { memberId, memberEpoch, instanceId, clientId, rackId, topics, topicPattern } = heartbeat;
  if (isTooLong(memberId, instanceId, clientId, rackId ?? '', topicPattern ?? '', ...(topics ?? []))) return true;
  if (memberId === '' || (topics?.length ?? 0) > topicsMax || memberEpoch < awayEpoch) return true;
  if (memberEpoch === awayEpoch) return instanceId === '';
  if (memberEpoch === leaveEpoch) return false;
  const { rebalanceTimeoutMs, owned } = heartbeat;
  if (rebalanceTimeoutMs !== undefined && rebalanceTimeoutMs <= 0) return true;
  if (memberEpoch !== joinEpoch) return false;
  const isSubscribed = topics !== undefined || (topicPattern ?? '') !== '';
  return !isSubscribed || rebalanceTimeoutMs === undefined || owned?.size !== 0;
}
