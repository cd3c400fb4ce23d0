import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { isTooLong } from '../../groups/coordinator/coordinator-settings.ts';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { admitJoin } from '../limits/group-growth.ts';
import { smallCost } from '../limits/request-costs.ts';
import { ofMembership } from '../response-source.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

const protocolsMax = 100;
const metadataBytesMax = 8 * 1024 * 1024;

/** Since this version, members need an id to join (KIP-394). */
const memberIdRequiredVersion = 4;
/** Since this version, the name of the protocol can be null. */
const nullableProtocolVersion = 7;

export const joinGroupApi = defineApi(groupMethods.joinGroup, {
  cost: smallCost,
  source: ofMembership,
  rule: wholeRequest(
    [need('read', 'group')],
    ({ groupId }) => ({ group: groupId }),
    ({ error, message }, request) => ({ ...failed(request, error, ''), errorMessage: message }),
  ),
  admit: admitJoin,
  handle: ({ groups }, request, { host }) => joinGroup(groups, request, `/${host}`),
  audit: 'none',
}).withKafka(apis.joinGroup, [0, 9], async (request, { call, version, caller }) => {
  const joined = await call({
    ...request,
    groupInstanceId: request.groupInstanceId ?? '',
    protocols: request.protocols as { name: string; metadata: Uint8Array }[],
    clientId: caller.clientId,
    reason: request.reason ?? '',
    admitWithoutMemberId: version < memberIdRequiredVersion,
  });
  const isNullable = version >= nullableProtocolVersion;
  return {
    ...joined,
    protocolType: orNull(joined.protocolType),
    protocolName: isNullable ? orNull(joined.protocolName) : joined.protocolName,
    members: joined.members.map(({ memberId, groupInstanceId, metadata }) => {
      return { memberId, groupInstanceId: orNull(groupInstanceId), metadata };
    }),
  };
});

/**
 * JoinGroup: responds when all members have joined, or the rebalance timeout has expired, and the new generation is
 * replicated.
 */
async function joinGroup(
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
