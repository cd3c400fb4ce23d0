import type { groups } from '@naru/rpc';
import { type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

export const leaveGroupRule: Rule<groups.LeaveGroupRequest, groups.LeaveGroupResponse> = wholeRequest(
  [need('read', 'group')],
  ({ groupId }) => ({ group: groupId }),
  ({ error, message }) => ({ ...wireError(error, message), members: [] }),
);

/** LeaveGroup: removes several members; each has its own result. */
export function leaveGroup(
  { coordinator }: GroupDependencies,
  { groupId, members }: groups.LeaveGroupRequest,
): groups.LeaveGroupResponse {
  const left = coordinator.leave(
    groupId,
    members.map(({ memberId, groupInstanceId }) => ({ memberId, instanceId: groupInstanceId })),
  );
  if (!left.ok) return { ...wireError(left.error), members: [] };
  return {
    ...noError,
    members: members.map(({ memberId, groupInstanceId }, i) => ({
      memberId,
      groupInstanceId,
      errorCode: wireError(left.errors[i]).errorCode,
    })),
  };
}
