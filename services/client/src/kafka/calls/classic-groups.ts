import { apis, errorCodes } from '@naru/kafka-protocol';
import { groupMethods } from '@naru/rpc';
import type { WantedVersions } from '../connection.ts';
import { type Translation, translate, withMessage } from './translation.ts';

/** Kafka would treat an empty instance id as the name of a static member. */
export function memberToKafka<Member extends { readonly groupInstanceId: string }>(
  member: Member,
): Omit<Member, 'groupInstanceId'> & { groupInstanceId: string | null } {
  return { ...member, groupInstanceId: member.groupInstanceId || null };
}

/** `min` is the first version of the request that has the instance id. Dynamic members can use any version. */
export function versionsOf({ groupInstanceId }: { readonly groupInstanceId: string }, min: number): WantedVersions {
  return groupInstanceId === '' ? {} : { min, feature: "static membership ('group.instance.id')" };
}

export function memberFromKafka<Member extends { readonly groupInstanceId: string | null }>(
  member: Member,
): Omit<Member, 'groupInstanceId'> & { groupInstanceId: string } {
  return { ...member, groupInstanceId: member.groupInstanceId ?? '' };
}

const joinGroup = translate(groupMethods.joinGroup, async (request, { connection }) => {
  const response = await connection.call(apis.joinGroup, memberToKafka(request), versionsOf(request, 5));
  return {
    ...withMessage(response),
    protocolType: response.protocolType ?? '',
    protocolName: response.protocolName ?? '',
    members: response.members.map(memberFromKafka),
  };
});

const syncGroup = translate(groupMethods.syncGroup, async (request, { connection }) => {
  const response = await connection.call(apis.syncGroup, memberToKafka(request), versionsOf(request, 3));
  return {
    ...withMessage(response),
    protocolType: response.protocolType ?? '',
    protocolName: response.protocolName ?? '',
  };
});

/** Kafka responds immediately. The member then waits for the rest of `heartbeat.interval.ms` itself. */
const heartbeat = translate(groupMethods.heartbeat, async (request, { connection }) =>
  withMessage(await connection.call(apis.heartbeat, memberToKafka(request), versionsOf(request, 3))),
);

const leaveGroup = translate(groupMethods.leaveGroup, async ({ groupId, members }, { connection }) => {
  for (const member of members) connection.requiredVersion(apis.leaveGroup, versionsOf(member, 3));
  if (connection.requiredVersion(apis.leaveGroup) >= 3) {
    const response = await connection.call(apis.leaveGroup, { groupId, members: members.map(memberToKafka) });
    return { ...withMessage(response), members: response.members.map(memberFromKafka) };
  }
  // Before version 3, a request names one member, and the response has one error for the member or the group.
  const left = await Promise.all(
    members.map(async (member) => {
      const { errorCode } = await connection.call(apis.leaveGroup, { groupId, memberId: member.memberId });
      return { ...member, errorCode };
    }),
  );
  const ofGroup = left.find(({ errorCode }) => errorCode !== 0 && errorCode !== errorCodes.UNKNOWN_MEMBER_ID);
  return { errorCode: ofGroup?.errorCode ?? errorCodes.NONE, errorMessage: '', members: left };
});

export const classicGroupCalls: readonly Translation[] = [joinGroup, syncGroup, heartbeat, leaveGroup];
