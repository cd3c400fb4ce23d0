import type { groups } from '@naru/rpc';
import { deleteGroup } from '../../groups/coordinator/group-offsets.ts';
import { eachItem, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, wireError } from './group-dependencies.ts';

export const deleteGroupsRule: Rule<groups.DeleteGroupsRequest, groups.DeleteGroupsResponse> = eachItem(
  [need('delete', 'group')],
  {
    of: ['groupIds', 'groups'],
    resources: (group) => ({ group }),
    refused: (groupId, { error, message }) => ({ groupId, ...wireError(error, message) }),
  },
);

/** DeleteGroups: deletes empty groups with their offsets; each has its own result. */
export async function deleteGroups(
  { coordinator }: GroupDependencies,
  { groupIds }: groups.DeleteGroupsRequest,
): Promise<groups.DeleteGroupsResponse> {
  const remove = async (groupId: string): Promise<groups.DeletedGroup> => {
    return { groupId, ...wireError(await deleteGroup(coordinator, groupId)) };
  };
  return { groups: await Promise.all(groupIds.map(remove)) };
}
