// Converts the brokers' descriptions of streams groups to those of the admin API.
import type { groups } from '@naru/rpc';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type {
  GroupDescription,
  GroupState,
  StreamsGroupDescription,
  StreamsGroupTask,
  StreamsGroupTasks,
  StreamsSubtopologyDescription,
} from './group-results.ts';

export function describedStreamsGroup(
  group: groups.DescribedStreamsGroup,
  coordinator: GroupDescription['coordinator'],
): StreamsGroupDescription {
  const names = (topics: readonly groups.StreamsTopicInfo[]): string[] => topics.map(({ name }) => name);
  return {
    groupId: group.groupId,
    error: group.errorCode === 0 ? undefined : errorFromCode(group.errorCode, group.errorMessage),
    state: group.errorCode === 0 ? (group.state as StreamsGroupDescription['state']) : 'Dead',
    groupEpoch: group.groupEpoch,
    targetAssignmentEpoch: group.assignmentEpoch,
    topologyEpoch: group.topology?.epoch ?? -1,
    coordinator,
    subtopologies: (group.topology?.subtopologies ?? []).map((one) => ({
      subtopologyId: one.subtopologyId,
      sourceTopics: one.sourceTopics,
      repartitionSourceTopics: names(one.repartitionSourceTopics),
      repartitionSinkTopics: one.repartitionSinkTopics,
      stateChangelogTopics: names(one.stateChangelogTopics),
    })),
    members: group.members.map((member) => ({
      memberId: member.memberId,
      memberEpoch: member.memberEpoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      processId: member.processId,
      userEndpoint: member.userEndpoint,
      assignment: tasksOf(member.assignment),
      targetAssignment: tasksOf(member.targetAssignment),
      ...(member.report && { report: member.report }),
    })),
  };
}

function tasksOf(tasks: groups.StreamsTasks | undefined): StreamsGroupTasks {
  const flat = (lists: readonly groups.StreamsTaskIds[] = []): StreamsGroupTask[] =>
    lists.flatMap(({ subtopologyId, partitions }) => partitions.map((partition) => ({ subtopologyId, partition })));
  return { active: flat(tasks?.activeTasks), standby: flat(tasks?.standbyTasks), warmup: flat(tasks?.warmupTasks) };
}

export function inputsOf({ sourceTopics, repartitionSourceTopics }: StreamsSubtopologyDescription): readonly string[] {
  return [...sourceTopics, ...repartitionSourceTopics];
}

/** Maps the state to a `GroupState`, because applications may handle these states exhaustively. */
export function commonState(state: string): GroupState {
  return state === 'NotReady' ? 'Assigning' : (state as GroupState);
}

/**
 * Describes a streams group like any other group. Each member is assigned the partitions that its active tasks read.
 */
export function withPartitions(
  group: StreamsGroupDescription,
  partitionCounts: ReadonlyMap<string, number>,
): GroupDescription {
  const { groupId, error, groupEpoch, targetAssignmentEpoch, coordinator } = group;
  const state = commonState(group.state);
  const inputs = new Map(group.subtopologies.map((one) => [one.subtopologyId, inputsOf(one)]));
  const read = ({ subtopologyId, partition }: StreamsGroupTask): TopicPartition[] =>
    (inputs.get(subtopologyId) ?? [])
      .filter((topic) => partition < (partitionCounts.get(topic) ?? 0))
      .map((topic) => ({ topic, partition }));
  const members = group.members.map(
    ({ memberId, memberEpoch, clientId, clientHost, assignment, targetAssignment }) => ({
      memberId,
      memberEpoch,
      groupInstanceId: undefined,
      clientId,
      clientHost,
      assignment: assignment.active.flatMap(read),
      targetAssignment: targetAssignment.active.flatMap(read),
      memberMetadata: new Uint8Array(0),
      memberAssignment: new Uint8Array(0),
    }),
  );
  const epochs = { generation: groupEpoch, groupEpoch, targetAssignmentEpoch };
  return { groupId, error, state, protocolType: 'streams', protocol: '', ...epochs, coordinator, members };
}
