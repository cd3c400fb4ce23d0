import type { groups } from '@naru/rpc';
import { describeServerAssignedGroup } from '../../groups/coordinator/group-descriptions.ts';
import { eachItem, errorFields, mapAwaitable, type Rule } from '../authorization/acl-rule.ts';
import { type Need, need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';
import { memberPartitions } from './member-partitions.ts';

const ofGroups: Rule<groups.ConsumerGroupDescribeRequest, groups.ConsumerGroupDescribeResponse> = eachItem(
  [need('describe', 'group')],
  {
    of: ['groupIds', 'groups'],
    resources: (group) => ({ group }),
    refused: (groupId, refusal) => ({ ...errorFields(refusal), ...nothingOf(groupId) }),
  },
);
const ofTopics: Need = { ...need('describe', 'topic'), when: 'of its members' };

/** A group whose members use topics that the client may not describe is denied as a whole, as in Kafka. */
export const consumerGroupDescribeRule: Rule<
  groups.ConsumerGroupDescribeRequest,
  groups.ConsumerGroupDescribeResponse
> = {
  needs: [...ofGroups.needs, ofTopics],
  apply: (access, request, handle) =>
    mapAwaitable(ofGroups.apply(access, request, handle), (described) => ({
      groups: described.groups.map((group) => {
        const assigned = group.members.flatMap((member) => [...member.assignment, ...member.targetAssignment]);
        const names = new Set(assigned.map(({ topic }) => topic).filter((topic) => topic !== ''));
        const refusals = [...names].map((topic) => access.refusal([ofTopics], { topic }));
        const refusal = refusals.find((one) => one !== undefined);
        return refusal === undefined ? group : { ...errorFields(refusal), ...nothingOf(group.groupId) };
      }),
    })),
};

/** ConsumerGroupDescribe: describes server-assigned groups. */
export function consumerGroupDescribe(
  deps: GroupDependencies,
  { groupIds }: groups.ConsumerGroupDescribeRequest,
): groups.ConsumerGroupDescribeResponse {
  return { groups: groupIds.map((groupId) => describe(deps, groupId)) };
}

function describe({ coordinator, brokerId }: GroupDependencies, groupId: string): groups.DescribedConsumerGroup {
  const found = describeServerAssignedGroup(coordinator, groupId);
  const error = found.ok ? 'GROUP_ID_NOT_FOUND' : found.error;
  if (!found.ok || found.group === undefined) {
    return { ...wireError(error), ...nothingOf(groupId), coordinatorId: brokerId };
  }
  const { group } = found;
  const { image } = coordinator.publisher;
  return {
    ...noError,
    groupId,
    state: group.name,
    groupEpoch: group.state.epoch,
    assignmentEpoch: group.state.targetEpoch,
    assignor: group.assignor,
    coordinatorId: brokerId,
    members: [...group.state.members.values()].map(({ id, metadata, target, current }) => ({
      memberId: id,
      instanceId: metadata.instanceId ?? '',
      rackId: metadata.rackId ?? '',
      memberEpoch: current.epoch,
      clientId: metadata.clientId,
      clientHost: metadata.clientHost,
      subscribedTopics: [...metadata.subscribedTopicNames],
      subscribedTopicRegex: metadata.subscribedTopicRegex ?? '',
      assignment: memberPartitions(current.assigned, image),
      targetAssignment: memberPartitions(target, image),
      isClassic: metadata.classic !== null,
    })),
  };
}

function nothingOf(groupId: string) {
  const epochs = { groupEpoch: -1, assignmentEpoch: -1 };
  return { groupId, state: '', ...epochs, assignor: '', members: [], coordinatorId: -1 };
}
