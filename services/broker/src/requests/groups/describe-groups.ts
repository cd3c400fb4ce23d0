import { apis, errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { describeGroup } from '../../groups/coordinator/group-descriptions.ts';
import { Access } from '../authorization/access.ts';
import { eachItem } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { authorizedOperations } from '../kafka/authorized-operations.ts';
import { orNull } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroups } from '../response-source.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';
import { inSlices, mapGroups } from './in-slices.ts';

/** Before this version, a nonexistent group is reported in state "Dead" without an error (KIP-1043). */
const notFoundVersion = 6;

export const describeGroupsApi = defineApi(groupMethods.describeGroups, {
  cost: largeCost,
  source: ofGroups,
  limitsRepeats: true,
  rule: eachItem([need('describe', 'group')], {
    of: ['groupIds', 'groups'],
    resources: (group) => ({ group }),
    refused: (groupId, { error, message }) => ({ ...wireError(error, message), ...nothingOf(groupId), state: '' }),
  }),
  handle: ({ groups }, request) => describeGroups(groups, request),
  audit: 'none',
}).withKafka(apis.describeGroups, [0, 6], async (request, { call, deps, version, caller }) => {
  const described = await inSlices(deps.groups, request.groups, async (ids) => (await call({ groupIds: ids })).groups);
  const access = new Access(deps.authorizer, caller);
  return {
    groups: await mapGroups(deps.groups, described, (group) => ({
      errorCode: codeFor(group.errorCode, version),
      errorMessage: orNull(group.errorMessage),
      groupId: group.groupId,
      groupState: group.state,
      protocolType: group.protocolType,
      protocolData: group.protocolName,
      members: group.members.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: orNull(member.groupInstanceId),
        clientId: member.clientId,
        clientHost: member.clientHost,
        memberMetadata: member.metadata,
        memberAssignment: member.assignment,
      })),
      ...(request.includeAuthorizedOperations && codeFor(group.errorCode, version) === errorCodes.NONE
        ? { authorizedOperations: authorizedOperations(access, 'group', group.groupId) }
        : {}),
    })),
  };
});

/** DescribeGroups. */
async function describeGroups(
  deps: GroupDependencies,
  { groupIds }: groups.DescribeGroupsRequest,
): Promise<groups.DescribeGroupsResponse> {
  return { groups: await mapGroups(deps, groupIds, (groupId) => describe(deps, groupId)) };
}

function describe({ coordinator, brokerId }: GroupDependencies, groupId: string): groups.DescribedGroup {
  const found = describeGroup(coordinator, groupId);
  const nothing = { ...nothingOf(groupId), coordinatorId: brokerId };
  if (!found.ok) return { ...wireError(found.error), ...nothing, state: '' };
  const { group } = found;
  if (group === undefined) return { ...wireError('GROUP_ID_NOT_FOUND'), ...nothing, state: 'Dead' };
  return {
    ...noError,
    groupId,
    state: group.state,
    protocolType: group.protocolType,
    protocolName: group.protocol,
    members: group.members.map(({ instanceId, ...member }) => ({ ...member, groupInstanceId: instanceId })),
    generationId: group.generation,
    coordinatorId: brokerId,
  };
}

function nothingOf(groupId: string) {
  return { groupId, protocolType: '', protocolName: '', members: [], generationId: -1, coordinatorId: -1 };
}

function codeFor(errorCode: number, version: number): number {
  return version < notFoundVersion && errorCode === errorCodes.GROUP_ID_NOT_FOUND ? errorCodes.NONE : errorCode;
}
