import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { groups } from '@naru/rpc';
import { type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

const noAssignment = new Uint8Array(0);

export const syncGroupRule: Rule<groups.SyncGroupRequest, groups.SyncGroupResponse> = wholeRequest(
  [need('read', 'group')],
  ({ groupId }) => ({ group: groupId }),
  ({ error, message }) => failed(error, message),
);

/** SyncGroup: responds when the leader's assignments are replicated to all in-sync replicas (G2). */
export async function syncGroup(
  { coordinator }: GroupDependencies,
  request: groups.SyncGroupRequest,
): Promise<groups.SyncGroupResponse> {
  const result = await coordinator.sync(request.groupId, {
    memberId: request.memberId,
    instanceId: request.groupInstanceId,
    generation: request.generationId,
    protocolType: request.protocolType,
    protocol: request.protocolName,
    assignments: new Map(
      request.assignments.map(({ memberId, assignment }) => [memberId, Uint8Array.from(assignment)]),
    ),
  });
  if (!result.ok) return failed(result.error);
  const { protocolType, protocol, assignment } = result;
  return { ...noError, protocolType, protocolName: protocol, assignment };
}

function failed(error: KafkaErrorName, message?: string): groups.SyncGroupResponse {
  return { ...wireError(error, message), protocolType: '', protocolName: '', assignment: noAssignment };
}
