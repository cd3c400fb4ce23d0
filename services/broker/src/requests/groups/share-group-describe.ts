import { apis } from '@naru/kafka-protocol';
import { shareMethods, type shares } from '@naru/rpc';
import type { ShareRefusal } from '../../groups/share/share-group.ts';
import { Access } from '../authorization/access.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroups } from '../response-source.ts';
import { describeRule, named } from './consumer-group-describe.ts';
import { commonFields } from './described-group.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';
import { inSlices, mapGroups } from './in-slices.ts';

export const shareGroupDescribeApi = defineApi(shareMethods.shareGroupDescribe, {
  cost: largeCost,
  source: ofGroups,
  limitsRepeats: true,
  rule: describeRule(refused, ({ members }) => members.flatMap(({ assignment }) => assignment)),
  handle: async ({ groups }, { groupIds }) => ({
    groups: await mapGroups(groups, groupIds, (groupId) => describe(groups, groupId)),
  }),
  audit: 'none',
}).withKafka(apis.shareGroupDescribe, [1, 1], async (request, { call, deps, caller }) => {
  const described = await inSlices(
    deps.groups,
    request.groupIds,
    async (ids) => (await call({ groupIds: ids })).groups,
  );
  const access = new Access(deps.authorizer, caller);
  return {
    groups: await mapGroups(deps.groups, described, (group) => ({
      ...group,
      ...commonFields(group, access, request.includeAuthorizedOperations),
      assignorName: group.errorCode === 0 ? 'simple' : '',
      members: group.members.map((member) => ({
        ...member,
        rackId: orNull(member.rackId),
        subscribedTopicNames: member.subscribedTopics,
        assignment: { topicPartitions: member.assignment.map(named) },
      })),
    })),
  };
});

function describe({ coordinator }: GroupDependencies, groupId: string): shares.DescribedShareGroup {
  const found = coordinator.shareGroups.find(groupId);
  if (!found.ok) return refused(groupId, found);
  const { group } = found;
  const members = Array.from(group.state.members, ([memberId, member]) => ({
    memberId,
    rackId: member.rackId ?? '',
    memberEpoch: group.epochOf(memberId),
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopics: [...member.subscribedTopicNames],
    assignment: group.assignmentOf(memberId),
  }));
  return { ...noError, groupId, state: group.name, groupEpoch: group.epoch, members };
}

function refused(groupId: string, { error, message }: ShareRefusal): shares.DescribedShareGroup {
  return { ...wireError(error, message), groupId, state: '', groupEpoch: 0, members: [] };
}
