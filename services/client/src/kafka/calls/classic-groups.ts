import { apis } from '@naru/kafka-protocol';
import { groupMethods } from '@naru/rpc';
import { type Translation, translate, withMessage } from './translation.ts';

/** Kafka would treat an empty instance id as the name of a static member. */
export function memberToKafka<Member extends { readonly groupInstanceId: string }>(
  member: Member,
): Omit<Member, 'groupInstanceId'> & { groupInstanceId: string | null } {
  return { ...member, groupInstanceId: member.groupInstanceId || null };
}

export function memberFromKafka<Member extends { readonly groupInstanceId: string | null }>(
  member: Member,
): Omit<Member, 'groupInstanceId'> & { groupInstanceId: string } {
  return { ...member, groupInstanceId: member.groupInstanceId ?? '' };
}

const joinGroup = translate(groupMethods.joinGroup, async (request, { connection }) => {
  const response = await connection.call(apis.joinGroup, memberToKafka(request), { min: 5 });
  return {
    ...withMessage(response),
    protocolType: response.protocolType ?? '',
    protocolName: response.protocolName ?? '',
    members: response.members.map(memberFromKafka),
  };
});

const syncGroup = translate(groupMethods.syncGroup, async (request, { connection }) => {
  const response = await connection.call(apis.syncGroup, memberToKafka(request), { min: 3 });
  return {
    ...withMessage(response),
    protocolType: response.protocolType ?? '',
    protocolName: response.protocolName ?? '',
  };
});

/** Kafka responds immediately. The member then waits for the rest of `heartbeat.interval.ms` itself. */
const heartbeat = translate(groupMethods.heartbeat, async (request, { connection }) =>
  withMessage(await connection.call(apis.heartbeat, memberToKafka(request), { min: 3 })),
);

const leaveGroup = translate(groupMethods.leaveGroup, async ({ groupId, members }, { connection }) => {
  const response = await connection.call(apis.leaveGroup, { groupId, members: members.map(memberToKafka) }, { min: 3 });
  return { ...withMessage(response), members: response.members.map(memberFromKafka) };
});

export const classicGroupCalls: readonly Translation[] = [joinGroup, syncGroup, heartbeat, leaveGroup];
