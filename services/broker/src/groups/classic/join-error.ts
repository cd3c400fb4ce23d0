import type { GroupError, GroupSettings, JoinRequest } from './group-types.ts';
import { commonProtocols } from './member.ts';
import type { Membership } from './membership.ts';

export interface JoinCheck {
  readonly request: JoinRequest;
  readonly settings: GroupSettings;
  readonly members: Membership;
  readonly pendingIds: ReadonlyMap<string, unknown>;
  readonly protocolType: string;
}

/** Checks whether the group can accept the request, regardless of the identity of the member. */
export function joinError({ request, settings, members, pendingIds, protocolType }: JoinCheck): GroupError | undefined {
  const { sessionTimeoutMs, memberId } = request;
  if (sessionTimeoutMs < settings.sessionTimeoutMsMin || sessionTimeoutMs > settings.sessionTimeoutMsMax) {
    return 'INVALID_SESSION_TIMEOUT';
  }
  if (request.protocolType === '' || request.protocols.length === 0) return 'INCONSISTENT_GROUP_PROTOCOL';
  const currentId = members.idOfInstance(request.instanceId) ?? memberId;
  const hasPlace = members.find(currentId) !== undefined || pendingIds.has(memberId);
  if (!hasPlace && members.size + pendingIds.size >= settings.membersMax) return 'GROUP_MAX_SIZE_REACHED';
  const others = [...members].filter(({ id }) => id !== currentId);
  if (members.size > 0 && request.protocolType !== protocolType) return 'INCONSISTENT_GROUP_PROTOCOL';
  if (others.length === 0) return undefined;
  return commonProtocols([...others, request]).size > 0 ? undefined : 'INCONSISTENT_GROUP_PROTOCOL';
}
