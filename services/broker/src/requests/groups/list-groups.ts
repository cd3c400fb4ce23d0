import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { listGroups as groupsOf } from '../../groups/coordinator/group-descriptions.ts';
import { theCluster } from '../authorization/access.ts';
import { mapAwaitable } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import { type GroupDependencies, wireError } from './group-dependencies.ts';

const needs = [need('describe', 'group', 'cluster')];

export const listGroupsApi = defineApi(groupMethods.listGroups, {
  cost: largeCost,
  // Omits the groups that the client may not describe.
  rule: {
    needs,
    apply: (access, request, handle) =>
      mapAwaitable(handle(request), (listed) => ({
        ...listed,
        groups: listed.groups.filter(({ groupId }) => {
          return access.meets(needs, { group: groupId, ...theCluster });
        }),
      })),
  },
  handle: ({ groups }, request) => listGroups(groups, request),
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
function listGroups({ coordinator }: GroupDependencies, request: groups.ListGroupsRequest): groups.ListGroupsResponse {
  const states = lowerCase(request.states);
  const types = lowerCase(request.types);
  return {
    ...wireError(coordinator.isLoading ? 'COORDINATOR_LOAD_IN_PROGRESS' : undefined),
    groups: groupsOf(coordinator)
      .filter(({ type }) => types.size === 0 || types.has(type.toLowerCase()))
      .filter(({ state }) => states.size === 0 || states.has(state.toLowerCase()))
      .map(({ groupId, protocolType, state, type }) => ({ groupId, protocolType, state, type })),
  };
}

function lowerCase(names: readonly string[]): ReadonlySet<string> {
  return new Set(names.map((name) => name.toLowerCase()));
}
