import type { groups } from '@naru/rpc';
import { listGroups as groupsOf } from '../../groups/coordinator/group-descriptions.ts';
import { theCluster } from '../authorization/access.ts';
import { mapAwaitable, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, wireError } from './group-dependencies.ts';

/** Omits the groups that the client may not describe. */
export const listGroupsRule: Rule<groups.ListGroupsRequest, groups.ListGroupsResponse> = {
  needs: [need('describe', 'group', 'cluster')],
  apply: (access, request, handle) =>
    mapAwaitable(handle(request), (listed) => ({
      ...listed,
      groups: listed.groups.filter(({ groupId }) => {
        return access.meets(listGroupsRule.needs, { group: groupId, ...theCluster });
      }),
    })),
};

/** ListGroups: the groups that this broker coordinates, filtered by state and type (KIP-518, KIP-848). */
export function listGroups(
  { coordinator }: GroupDependencies,
  request: groups.ListGroupsRequest,
): groups.ListGroupsResponse {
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
