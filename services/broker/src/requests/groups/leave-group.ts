import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { smallCost } from '../limits/request-costs.ts';
import { ofGroup } from '../response-source.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

/** Since this version, a request can name several members. */
const leavesManyVersion = 3;

export const leaveGroupApi = defineApi(groupMethods.leaveGroup, {
  cost: smallCost,
  source: ofGroup,
  rule: wholeRequest(
    [need('read', 'group')],
    ({ groupId }) => ({ group: groupId }),
    ({ error, message }) => ({ ...wireError(error, message), members: [] }),
  ),
  handle: ({ groups }, request) => leaveGroup(groups, request),
  audit: 'none',
}).withKafka(apis.leaveGroup, [0, 5], async ({ groupId, memberId, members }, { call, version }) => {
  const leaving = version >= leavesManyVersion ? members : [{ memberId, groupInstanceId: null, reason: null }];
  const left = await call({
    groupId,
    members: leaving.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId ?? '',
      reason: member.reason ?? '',
    })),
  });
  // Before that version a request names one member, and the response has only one error code.
  const own = version >= leavesManyVersion ? 0 : (left.members[0]?.errorCode ?? 0);
  return {
    errorCode: left.errorCode === 0 ? own : left.errorCode,
    members: left.members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: orNull(member.groupInstanceId),
      errorCode: member.errorCode,
    })),
  };
});

/** LeaveGroup: removes several members; each has its own result. */
function leaveGroup(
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
