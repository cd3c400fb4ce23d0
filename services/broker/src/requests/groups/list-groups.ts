import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { listGroups as groupsOf } from '../../groups/coordinator/group-descriptions.ts';
import { Access, theCluster } from '../authorization/access.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import { type GroupDependencies, wireError } from './group-dependencies.ts';

const needs = [need('describe', 'group', 'cluster')];

export const listGroupsApi = defineApi(groupMethods.listGroups, {
  cost: largeCost,
  // The handler omits the groups that the client may not describe, because that check must yield.
  rule: { needs, apply: (_, request, handle) => handle(request) },
  handle: ({ groups, authorizer }, request, caller) => listGroups(groups, request, new Access(authorizer, caller)),
  audit: 'none',
}).withKafka(apis.listGroups, [0, 5], async ({ statesFilter, typesFilter }, { call }) => {
  const listed = await call({ states: [...statesFilter], types: [...typesFilter] });
  return {
    errorCode: listed.errorCode,
    groups: listed.groups.map(({ groupId, protocolType, state, type }) => {
      return { groupId, protocolType, groupState: state, groupType: type.toLowerCase() };
    }),
  };
});

/** ListGroups: the groups that this broker coordinates, filtered by state and type (KIP-518, KIP-848). */
async function listGroups(
  { coordinator }: GroupDependencies,
  request: groups.ListGroupsRequest,
  access: Access,
): Promise<groups.ListGroupsResponse> {
  const states = lowerCase(request.states);
  const types = lowerCase(request.types);
  const { shards, isLoading } = coordinator;
  const listed: groups.ListGroupsResponse['groups'] = [];
  await coordinator.longWork.each(groupsOf(shards), (group) => {
    const isWanted =
      (types.size === 0 || types.has(group.type.toLowerCase())) &&
      (states.size === 0 || states.has(group.state.toLowerCase()));
    if (isWanted && access.meets(needs, { group: group.groupId, ...theCluster })) listed.push(group);
  });
  return { ...wireError(isLoading ? 'COORDINATOR_LOAD_IN_PROGRESS' : undefined), groups: listed };
}

function lowerCase(names: readonly string[]): ReadonlySet<string> {
  return new Set(names.map((name) => name.toLowerCase()));
}
