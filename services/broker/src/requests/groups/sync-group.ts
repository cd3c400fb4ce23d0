import { apis, type KafkaErrorName } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { smallCost } from '../limits/request-costs.ts';
import { ofMembership } from '../response-source.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

const noAssignment = new Uint8Array(0);

export const syncGroupApi = defineApi(groupMethods.syncGroup, {
  cost: smallCost,
  source: ofMembership,
  rule: wholeRequest(
    [need('read', 'group')],
    ({ groupId }) => ({ group: groupId }),
    ({ error, message }) => failed(error, message),
  ),
  handle: ({ groups }, request) => syncGroup(groups, request),
  audit: 'none',
}).withKafka(apis.syncGroup, [0, 5], async (request, { call }) => {
  const synced = await call({
    ...request,
    groupInstanceId: request.groupInstanceId ?? '',
    protocolType: request.protocolType ?? '',
    protocolName: request.protocolName ?? '',
    assignments: request.assignments as { memberId: string; assignment: Uint8Array }[],
  });
  const { errorCode, protocolType, protocolName, assignment } = synced;
  return { errorCode, protocolType: orNull(protocolType), protocolName: orNull(protocolName), assignment };
});

/** SyncGroup: responds when the leader's assignments are replicated to all in-sync replicas (G2). */
async function syncGroup(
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
