import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { deleteGroup } from '../../groups/coordinator/group-offsets.ts';
import { eachItem } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroups } from '../response-source.ts';
import { type GroupDependencies, wireError } from './group-dependencies.ts';
import { mapGroups } from './in-slices.ts';

export const deleteGroupsApi = defineApi(groupMethods.deleteGroups, {
  cost: largeCost,
  source: ofGroups,
  rule: eachItem([need('delete', 'group')], {
    of: ['groupIds', 'groups'],
    resources: (group) => ({ group }),
    refused: (groupId, { error, message }) => ({ groupId, ...wireError(error, message) }),
  }),
  handle: ({ groups }, request) => deleteGroups(groups, request),
  audit: (_, { groups }) => groups.map(({ groupId: group, errorCode }) => ({ group, errorCode })),
}).withKafka(apis.deleteGroups, [0, 3], async ({ groupsNames }, { call }) => {
  const deleted = await call({ groupIds: [...new Set(groupsNames)] });
  return {
    results: deleted.groups.map(({ groupId, errorCode, errorMessage }) => {
      return { groupId, errorCode, errorMessage: orNull(errorMessage) };
    }),
  };
});

/** DeleteGroups: deletes empty groups with their offsets; each has its own result. */
async function deleteGroups(
  deps: GroupDependencies,
  { groupIds }: groups.DeleteGroupsRequest,
): Promise<groups.DeleteGroupsResponse> {
  const remove = async (groupId: string): Promise<groups.DeletedGroup> => {
    return { groupId, ...wireError(await deleteGroup(deps.coordinator, groupId)) };
  };
  return { groups: await mapGroups(deps, groupIds, remove) };
}
