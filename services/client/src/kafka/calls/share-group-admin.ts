import { apis, errorCodes } from '@naru/kafka-protocol';
import { shareMethods } from '@naru/rpc';
import { flattened, nested } from '../by-topic.ts';
import { inOrderOf, type Translation, translate, withMessage } from './translation.ts';

const withoutProgress = { topicId: '', progress: undefined };
const unknownCounts = { locked: -1, delayed: -1, awaitingDeadLetter: -1, dead: -1 };

const describe = translate(shareMethods.shareGroupDescribe, async ({ groupIds }, { connection }) => {
  const response = await connection.call(apis.shareGroupDescribe, { groupIds });
  const groups = response.groups.map((group) => ({
    ...withMessage(group),
    state: group.groupState,
    members: group.members.map(({ subscribedTopicNames, ...member }) => ({
      ...member,
      rackId: member.rackId ?? '',
      subscribedTopics: [...subscribedTopicNames],
      assignment: member.assignment.topicPartitions.map(({ topicId, topicName, partitions }) => {
        return { topicId, topic: topicName, partitions: [...partitions] };
      }),
    })),
  }));
  return { groups: inOrderOf(groupIds, groups, ({ groupId }) => groupId) };
});

const listOffsets = translate(shareMethods.describeShareGroupOffsets, async ({ groupId, topics }, { connection }) => {
  const named = topics.length === 0 ? null : topics.map(({ topic, partitions }) => ({ name: topic, partitions }));
  const { groups } = await connection.call(apis.describeShareGroupOffsets, { groups: [{ groupId, topics: named }] });
  const group = groups[0] ?? { errorCode: errorCodes.UNKNOWN_SERVER_ERROR, topics: [] };
  const results = flattened(group.topics).map(({ startOffset, leaderEpoch, lag, ...result }) => {
    const progress = result.errorCode === 0 ? { startOffset, leaderEpoch, lag, ...unknownCounts } : undefined;
    return { ...result, topicId: '', progress };
  });
  return { ...withMessage(group), results };
});

const alterOffsets = translate(shareMethods.alterShareGroupOffsets, async ({ groupId, offsets }, { connection }) => {
  const topics = nested(offsets, ({ partition, startOffset }) => ({ partitionIndex: partition, startOffset }));
  const response = await connection.call(apis.alterShareGroupOffsets, { groupId, topics });
  const results = flattened(response.responses).map((one) => ({ ...one, ...withoutProgress }));
  return { ...withMessage(response), results };
});

const deleteOffsets = translate(shareMethods.deleteShareGroupOffsets, async ({ groupId, topics }, { connection }) => {
  const request = { groupId, topics: topics.map((name) => ({ name })) };
  const response = await connection.call(apis.deleteShareGroupOffsets, request);
  const results = response.responses.map((one) => {
    return { ...withMessage(one), topic: one.name, partition: -1, ...withoutProgress };
  });
  return { ...withMessage(response), results };
});

export const shareGroupAdminCalls: readonly Translation[] = [describe, listOffsets, alterOffsets, deleteOffsets];
