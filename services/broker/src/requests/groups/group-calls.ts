import type { OwnRetentionMs } from '../../groups/coordinator/group-offsets.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Check } from '../authorization/authorized-call.ts';
import { consumerGroupDescribe, consumerGroupDescribeRule } from './consumer-group-describe.ts';
import { consumerGroupHeartbeat, consumerGroupHeartbeatRule, memberOf } from './consumer-group-heartbeat.ts';
import { deleteGroups, deleteGroupsRule } from './delete-groups.ts';
import { describeGroups, describeGroupsRule } from './describe-groups.ts';
import type { GroupDependencies } from './group-dependencies.ts';
import { heartbeat, heartbeatRule } from './heartbeat.ts';
import { joinGroup, joinGroupRule } from './join-group.ts';
import { leaveGroup, leaveGroupRule } from './leave-group.ts';
import { listGroups, listGroupsRule } from './list-groups.ts';
import { offsetCommit, offsetCommitRule } from './offset-commit.ts';
import { offsetDelete, offsetDeleteRule } from './offset-delete.ts';
import { offsetFetch, offsetFetchRule } from './offset-fetch.ts';
import { streamsGroupDescribe, streamsGroupDescribeRule } from './streams-group-describe.ts';
import { type CreateTopicsCall, streamsGroupHeartbeat, streamsGroupHeartbeatRule } from './streams-group-heartbeat.ts';
import { syncGroup, syncGroupRule } from './sync-group.ts';

/** The group APIs of both protocols, as a part of `clientCalls`. */
export function groupCalls(deps: GroupDependencies, check: Check, authorizer: Authorizer) {
  return {
    joinGroup: check(joinGroupRule, (request, { host }) => joinGroup(deps, request, `/${host}`)),
    syncGroup: check(syncGroupRule, (request) => syncGroup(deps, request)),
    heartbeat: check(heartbeatRule, (request) => heartbeat(deps, request)),
    leaveGroup: check(leaveGroupRule, (request) => leaveGroup(deps, request)),
    offsetCommit: check(offsetCommitRule, (request, _, retentionMs?: OwnRetentionMs) =>
      offsetCommit(deps, request, retentionMs),
    ),
    offsetFetch: check(offsetFetchRule, (request) => offsetFetch(deps, request)),
    listGroups: check(listGroupsRule, (request) => listGroups(deps, request)),
    describeGroups: check(describeGroupsRule, (request) => describeGroups(deps, request)),
    deleteGroups: check(deleteGroupsRule, (request) => deleteGroups(deps, request)),
    offsetDelete: check(offsetDeleteRule, (request) => offsetDelete(deps, request)),
    consumerGroupHeartbeat: check(consumerGroupHeartbeatRule, (request, caller) =>
      consumerGroupHeartbeat(deps, request, memberOf(caller, authorizer)),
    ),
    consumerGroupDescribe: check(consumerGroupDescribeRule, (request) => consumerGroupDescribe(deps, request)),
    streamsGroupHeartbeat: check(streamsGroupHeartbeatRule, (request, caller, createTopics: CreateTopicsCall) =>
      streamsGroupHeartbeat(deps, request, caller, createTopics),
    ),
    streamsGroupDescribe: check(streamsGroupDescribeRule, (request) => streamsGroupDescribe(deps, request)),
  };
}
