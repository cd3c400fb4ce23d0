import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import type { Refusal } from '../../controller/core/refusal.ts';
import { describeServerAssignedGroup } from '../../groups/coordinator/group-descriptions.ts';
import { Access } from '../authorization/access.ts';
import { eachItem, errorFields, mapAwaitable, type Rule } from '../authorization/acl-rule.ts';
import { type Need, need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroups } from '../response-source.ts';
import { commonFields } from './described-group.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';
import { inSlices, mapGroups } from './in-slices.ts';
import { memberPartitions } from './member-partitions.ts';

const ofTopics: Need = { ...need('describe', 'topic'), when: 'of its members' };

/** A group whose members use topics that the client may not describe is denied as a whole, as in Kafka. */
export function describeRule<
  Group extends { readonly groupId: string; readonly members: { readonly subscribedTopics: string[] }[] },
>(
  refused: (groupId: string, refusal: Refusal) => Group,
  assignedIn: (group: Group) => readonly groups.MemberPartitions[],
): Rule<{ groupIds: string[] }, { groups: Group[] }> {
  const onGroups: Rule<{ groupIds: string[] }, { groups: Group[] }> = eachItem([need('describe', 'group')], {
    of: ['groupIds', 'groups'],
    resources: (group) => ({ group }),
    refused,
  });
  return {
    needs: [...onGroups.needs, ofTopics],
    apply: (access, request, handle) =>
      mapAwaitable(onGroups.apply(access, request, handle), async (described) => ({
        groups: await access.checkEach(described.groups, (group) => {
          const names = new Set(assignedIn(group).flatMap(({ topic }) => topic || []));
          const refusals = [...names].map((topic) => access.namelessRefusal([ofTopics], { topic }));
          const refusal = refusals.find((one) => one !== undefined);
          if (refusal !== undefined) return refused(group.groupId, refusal);
          // A subscribed topic may not be assigned yet.
          const members = group.members.map((member) => ({
            ...member,
            subscribedTopics: member.subscribedTopics.filter((topic) => access.meets([ofTopics], { topic })),
          }));
          return { ...group, members };
        }),
      })),
  };
}

const memberTypes = { classic: 0, consumer: 1 };

export const consumerGroupDescribeApi = defineApi(groupMethods.consumerGroupDescribe, {
  cost: largeCost,
  source: ofGroups,
  limitsRepeats: true,
  rule: describeRule<groups.DescribedConsumerGroup>(
    (groupId, refusal) => ({ ...errorFields(refusal), ...nothingOf(groupId) }),
    ({ members }) => members.flatMap((member) => [...member.assignment, ...member.targetAssignment]),
  ),
  handle: ({ groups }, request) => consumerGroupDescribe(groups, request),
  audit: 'none',
}).withKafka(
  apis.consumerGroupDescribe,
  [0, 1],
  async ({ groupIds, includeAuthorizedOperations }, { call, deps, caller }) => {
    const described = await inSlices(deps.groups, groupIds, async (ids) => (await call({ groupIds: ids })).groups);
    const access = new Access(deps.authorizer, caller);
    return {
      groups: await mapGroups(deps.groups, described, (group) => ({
        ...group,
        ...commonFields(group, access, includeAuthorizedOperations),
        assignorName: group.assignor,
        members: group.members.map((member) => ({
          ...member,
          instanceId: orNull(member.instanceId),
          rackId: orNull(member.rackId),
          subscribedTopicNames: member.subscribedTopics,
          assignment: { topicPartitions: member.assignment.filter(exists).map(named) },
          targetAssignment: { topicPartitions: member.targetAssignment.filter(exists).map(named) },
          memberType: member.isClassic ? memberTypes.classic : memberTypes.consumer,
        })),
      })),
    };
  },
);

/** ConsumerGroupDescribe: describes server-assigned groups. */
async function consumerGroupDescribe(
  deps: GroupDependencies,
  { groupIds }: groups.ConsumerGroupDescribeRequest,
): Promise<groups.ConsumerGroupDescribeResponse> {
  return { groups: await mapGroups(deps, groupIds, (groupId) => describe(deps, groupId)) };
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
    assignmentEpoch: group.membersCount === 0 ? group.state.epoch : group.state.targetEpoch,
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
      // A member owns a partition until it has confirmed the revocation.
      assignment: memberPartitions(new Set([...current.assigned, ...current.pendingRevocation]), image),
      targetAssignment: memberPartitions(target, image),
      isClassic: metadata.classic !== null,
    })),
  };
}

function nothingOf(groupId: string) {
  const epochs = { groupEpoch: -1, assignmentEpoch: -1 };
  return { groupId, state: '', ...epochs, assignor: '', members: [], coordinatorId: -1 };
}

function exists({ topic }: groups.MemberPartitions): boolean {
  return topic !== '';
}

export function named({ topicId, topic, partitions }: { topicId: string; topic: string; partitions: number[] }) {
  return { topicId, topicName: topic, partitions };
}
