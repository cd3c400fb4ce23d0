import type { groups } from '@naru/rpc';
import { isTooLong } from '../../groups/coordinator/coordinator-settings.ts';
import { type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

const protocolsMax = 100;
const metadataBytesMax = 8 * 1024 * 1024;

export const joinGroupRule: Rule<groups.JoinGroupRequest, groups.JoinGroupResponse> = wholeRequest(
  [need('read', 'group')],
  ({ groupId }) => ({ group: groupId }),
  ({ error, message }, request) => ({ ...failed(request, error), errorMessage: message }),
);

/**
 * JoinGroup: responds when all members have joined, or the rebalance timeout has expired, and the new generation is
 * replicated.
 */
export async function joinGroup(
  { coordinator }: GroupDependencies,
  request: groups.JoinGroupRequest,
  clientHost: string,
): Promise<groups.JoinGroupResponse> {
  if (isMalformed(request)) return failed(request, 'INVALID_REQUEST');
  const { memberId, protocolType, protocols, clientId, sessionTimeoutMs } = request;
  const result = await coordinator.join(request.groupId, {
    memberId,
    instanceId: request.groupInstanceId,
    clientId,
    clientHost,
    sessionTimeoutMs,
    // Version 0 has one timeout for both.
    rebalanceTimeoutMs: request.rebalanceTimeoutMs > 0 ? request.rebalanceTimeoutMs : sessionTimeoutMs,
    protocolType,
    // Copies the metadata, because a retained slice would keep the whole message in memory.
    protocols: protocols.map(({ name, metadata }) => ({ name, metadata: Uint8Array.from(metadata) })),
    admitWithoutMemberId: request.admitWithoutMemberId,
  });
  if (!result.ok) return failed(request, result.error, 'memberId' in result ? result.memberId : undefined);
  return {
    ...noError,
    generationId: result.generation,
    protocolType: result.protocolType,
    protocolName: result.protocol,
    leader: result.leader,
    skipAssignment: result.skipAssignment,
    memberId: result.memberId,
    members: result.members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.instanceId,
      metadata: member.metadata,
    })),
  };
}

function isMalformed(request: groups.JoinGroupRequest): boolean {
  const { memberId, groupInstanceId, clientId, protocolType, protocols } = request;
  const names = protocols.map(({ name }) => name);
  const bytes = protocols.reduce((sum, { metadata }) => sum + metadata.length, 0);
  return (
    protocols.length > protocolsMax ||
    bytes > metadataBytesMax ||
    isTooLong(memberId, groupInstanceId, clientId, protocolType, ...names)
  );
}

function failed(
  request: groups.JoinGroupRequest,
  error: Parameters<typeof wireError>[0],
  memberId = request.memberId,
): groups.JoinGroupResponse {
  return {
    ...wireError(error),
    generationId: -1,
    protocolType: '',
    protocolName: '',
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  };
}
