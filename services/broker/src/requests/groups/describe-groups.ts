import type { groups } from '@naru/rpc';
import { describeGroup } from '../../groups/coordinator/group-descriptions.ts';
import { eachItem, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

export const describeGroupsRule: Rule<groups.DescribeGroupsRequest, groups.DescribeGroupsResponse> = eachItem(
  [need('describe', 'group')],
  {
    of: ['groupIds', 'groups'],
    resources: (group) => ({ group }),
    refused: (groupId, { error, message }) => ({ ...wireError(error, message), ...nothingOf(groupId), state: '' }),
  },
);

/** DescribeGroups. */
export function describeGroups(
  deps: GroupDependencies,
  { groupIds }: groups.DescribeGroupsRequest,
): groups.DescribeGroupsResponse {
  return { groups: groupIds.map((groupId) => describe(deps, groupId)) };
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
