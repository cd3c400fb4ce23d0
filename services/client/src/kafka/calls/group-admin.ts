import { apis, errorCodes } from '@naru/kafka-protocol';
import { groupMethods } from '@naru/rpc';
import { memberFromKafka } from './classic-groups.ts';
import { inOrderOf, type Translation, translate, withMessage } from './translation.ts';

const listGroups = translate(groupMethods.listGroups, async ({ states, types }, { connection }) => {
  const versions = states.length === 0 ? {} : { min: 4, feature: 'listing groups by state' };
  const response = await connection.call(apis.listGroups, { statesFilter: states, typesFilter: types }, versions);
  // Before version 5, there is no type filter and all groups are classic.
  const groups = response.groups
    .map(({ groupId, protocolType, groupState, groupType }) => ({
      groupId,
      protocolType,
      state: groupState || 'Unknown',
      type: groupType.toLowerCase() || 'classic',
    }))
    .filter(({ type }) => types.length === 0 || types.some((wanted) => wanted.toLowerCase() === type));
  return { ...withMessage(response), groups };
});

const describeGroups = translate(groupMethods.describeGroups, async ({ groupIds }, { connection }) => {
  const response = await connection.call(apis.describeGroups, { groups: groupIds });
  const groups = response.groups.map((group) => ({
    ...withMessage(group),
    // Before version 6, a missing group is reported only through the state Dead.
    errorCode: group.errorCode || (group.groupState === 'Dead' ? errorCodes.GROUP_ID_NOT_FOUND : errorCodes.NONE),
    state: group.errorCode === errorCodes.GROUP_ID_NOT_FOUND ? 'Dead' : group.groupState,
    protocolName: group.protocolData,
    members: group.members.map((member) => ({
      ...memberFromKafka(member),
      metadata: member.memberMetadata,
      assignment: member.memberAssignment,
    })),
    generationId: -1,
    coordinatorId: -1,
  }));
  return { groups: inOrderOf(groupIds, groups, ({ groupId }) => groupId) };
});

const deleteGroups = translate(groupMethods.deleteGroups, async ({ groupIds }, { connection }) => {
  const { results } = await connection.call(apis.deleteGroups, { groupsNames: groupIds });
  return { groups: inOrderOf(groupIds, results.map(withMessage), ({ groupId }) => groupId) };
});

export const groupAdminCalls: readonly Translation[] = [listGroups, describeGroups, deleteGroups];
