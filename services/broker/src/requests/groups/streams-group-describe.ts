import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import type { StreamsGroup } from '../../groups/streams/streams-group.ts';
import { noTasks, taskLists } from '../../groups/streams/task-set.ts';
import { Access } from '../authorization/access.ts';
import { eachItem, errorFields, mapAwaitable, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroups } from '../response-source.ts';
import { commonFields } from './described-group.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';
import { mapGroups } from './in-slices.ts';
import { topologyNeed, topologyRefusal } from './streams-group-heartbeat.ts';

type Request = groups.StreamsGroupDescribeRequest;
type Response = groups.StreamsGroupDescribeResponse;

const onGroups: Rule<Request, Response> = eachItem([need('describe', 'group')], {
  of: ['groupIds', 'groups'],
  resources: (group) => ({ group }),
  refused: (groupId, refusal) => ({ ...errorFields(refusal), ...nothingOf(groupId) }),
});

/** The status that a Kafka broker without a plug-in for topology descriptions reports (KIP-1331). */
const descriptionNotStored = 1;

export const streamsGroupDescribeApi = defineApi(groupMethods.streamsGroupDescribe, {
  cost: largeCost,
  source: ofGroups,
  limitsRepeats: true,
  // A group with topics that the client may not describe is denied as a whole, without naming those topics.
  rule: {
    needs: [...onGroups.needs, topologyNeed],
    apply: (access, request, handle) =>
      mapAwaitable(onGroups.apply(access, request, handle), async (described) => ({
        groups: await access.checkEach(described.groups, (group) => {
          if (topologyRefusal(access, group.topology) === undefined) return group;
          const message = 'The description of a streams group needs Describe on all topics of its topology.';
          return { ...wireError('TOPIC_AUTHORIZATION_FAILED', message), ...nothingOf(group.groupId) };
        }),
      })),
  },
  handle: ({ groups }, request) => streamsGroupDescribe(groups, request),
  audit: 'none',
}).withKafka(apis.streamsGroupDescribe, [0, 1], async (request, { call, deps, caller }) => {
  const described = await call({ groupIds: [...request.groupIds] });
  const access = new Access(deps.authorizer, caller);
  return {
    groups: await mapGroups(deps.groups, described.groups, (group) => ({
      ...group,
      ...commonFields(group, access, request.includeAuthorizedOperations),
      topologyDescriptionStatus: request.includeTopologyDescription ? descriptionNotStored : 0,
      assignorName: group.errorCode === 0 ? 'sticky' : null,
      members: group.members.map((member) => ({
        ...member,
        rackId: orNull(member.rackId),
        taskEndOffsets: [],
        assignment: member.assignment ?? taskLists(noTasks),
        targetAssignment: member.targetAssignment ?? taskLists(noTasks),
        isClassic: false,
      })),
    })),
  };
});

/** StreamsGroupDescribe: the topology, the members and the tasks of streams groups. */
async function streamsGroupDescribe(deps: GroupDependencies, { groupIds }: Request): Promise<Response> {
  // A description can be large, so a repeated id is described only once.
  const seen = new Set<string>();
  return {
    groups: await mapGroups(deps, groupIds, (groupId) => {
      const isRepeated = seen.has(groupId);
      seen.add(groupId);
      if (!isRepeated) return describe(deps, groupId);
      return { ...wireError('INVALID_REQUEST', 'The group occurs more than once.'), ...nothingOf(groupId) };
    }),
  };
}

function describe({ coordinator, brokerId }: GroupDependencies, groupId: string): groups.DescribedStreamsGroup {
  const found = coordinator.shardFor(groupId);
  const group = found.ok ? found.shard.streamsGroups.get(groupId) : undefined;
  if (group === undefined) {
    const error = found.ok
      ? wireError('GROUP_ID_NOT_FOUND', `There is no streams group ${groupId}.`)
      : wireError(found.error);
    return { ...error, ...nothingOf(groupId), coordinatorId: brokerId };
  }
  return {
    ...noError,
    groupId,
    state: group.name,
    groupEpoch: group.state.metadata.epoch,
    assignmentEpoch: group.state.targetEpoch,
    topology: sizedTopology(group),
    coordinatorId: brokerId,
    members: [...group.state.members.values()].map(({ id, metadata, target, current }) => ({
      memberId: id,
      memberEpoch: current.epoch,
      rackId: metadata.rackId ?? '',
      clientId: metadata.clientId,
      clientHost: metadata.clientHost,
      topologyEpoch: metadata.topologyEpoch,
      processId: metadata.processId,
      userEndpoint: metadata.userEndpoint ?? undefined,
      clientTags: [...metadata.clientTags],
      taskOffsets: [...group.taskOffsetsOf(id)],
      report: group.reportOf(id),
      assignment: taskLists(current.assigned),
      targetAssignment: taskLists(target),
    })),
  };
}

function sizedTopology({ state, plan }: StreamsGroup): groups.StreamsTopology {
  const topology = structuredClone(state.topology) as groups.StreamsTopology;
  for (const { repartitionSourceTopics, stateChangelogTopics } of topology.subtopologies) {
    for (const topic of [...repartitionSourceTopics, ...stateChangelogTopics]) {
      topic.partitions = plan.partitions.get(topic.name) ?? topic.partitions;
    }
  }
  return topology;
}

function nothingOf(groupId: string) {
  return {
    groupId,
    state: '',
    groupEpoch: -1,
    assignmentEpoch: -1,
    topology: undefined,
    members: [],
    coordinatorId: -1,
  };
}
