import { apis, type KafkaErrorName, zeroUuid } from '@naru/kafka-protocol';
import { type groups, shareMethods, type shares } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { isCount } from '../../groups/records/share-group-records.ts';
import { describeProgress, storedOf } from '../../groups/share/progress.ts';
import type { ShareRefusal } from '../../groups/share/share-group.ts';
import type { Access } from '../authorization/access.ts';
import { eachItem, inGroup } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { admitShareOffsets } from '../limits/group-growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroup } from '../response-source.ts';
import { type GroupDependencies, noError, type WireError, wireError } from './group-dependencies.ts';

type Response = shares.ShareGroupOffsetsResponse;
type Result = shares.ShareOffsetResult;

const describeTopic = [need('describe', 'topic')];
const wholeTopic = -1;

export const describeShareGroupOffsetsApi = defineApi(shareMethods.describeShareGroupOffsets, {
  cost: largeCost,
  source: ofGroup,
  limitsRepeats: true,
  // A request for all partitions omits the topics that the client may not describe.
  rule: inGroup(need('describe', 'group'), refused, {
    needs: describeTopic,
    apply: async (access, request, handle) => {
      const response = await handle(request);
      const results = await access.checkEach(response.results, (one) => {
        const { topic, partition } = one;
        if (request.topics.length === 0) return access.meets(describeTopic, { topic }) ? one : [];
        const refusal = access.refusal(describeTopic, { topic });
        return refusal === undefined ? one : result(topic, partition, refusal.error, refusal.message);
      });
      return { ...response, results: results.flat().map((one) => withoutHiddenTopic(one, access)) };
    },
  }),
  handle: ({ groups }, { groupId, topics }) => describeOffsets(groups, groupId, topics),
  audit: 'none',
}).withKafka(apis.describeShareGroupOffsets, [0, 1], async (request, { call, deps }) => {
  const described = await deps.scheduler.map(request.groups, async ({ groupId, topics }) => {
    const named = topics?.map(({ name, partitions }) => ({ topic: name, topicId: '', partitions: [...partitions] }));
    const response = await call({ groupId, topics: named ?? [] });
    return { groupId, ...kafkaError(response), topics: topics?.length === 0 ? [] : byTopic(response) };
  });
  return { groups: described };
});

export const alterShareGroupOffsetsApi = defineApi(shareMethods.alterShareGroupOffsets, {
  cost: largeCost,
  source: ofGroup,
  rule: inGroup(
    need('read', 'group'),
    refused,
    eachItem([need('read', 'topic')], {
      of: ['offsets', 'results'],
      resources: ({ topic }) => ({ topic }),
      refused: ({ topic, partition }, { error, message }) => result(topic, partition, error, message),
      rest: noError,
    }),
  ),
  admit: admitShareOffsets,
  handle: ({ groups }, request) => alterOffsets(groups, request),
  audit: ({ groupId: group, offsets }, { results }) =>
    results.map(({ errorCode }, i) => ({ group, ...offsets[i], errorCode })),
}).withKafka(apis.alterShareGroupOffsets, [0, 0], async ({ groupId, topics }, { call }) => {
  const offsets = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, startOffset }) => ({ topic, partition, startOffset })),
  );
  const response = await call({ groupId, offsets });
  return { ...kafkaError(response), responses: byTopic(response) };
});

export const deleteShareGroupOffsetsApi = defineApi(shareMethods.deleteShareGroupOffsets, {
  cost: largeCost,
  source: ofGroup,
  rule: inGroup(
    need('delete', 'group'),
    refused,
    eachItem([need('read', 'topic')], {
      of: ['topics', 'results'],
      resources: (topic) => ({ topic }),
      refused: (topic, { error, message }) => result(topic, wholeTopic, error, message),
      rest: noError,
    }),
  ),
  handle: ({ groups }, request) => deleteOffsets(groups, request),
  audit: ({ groupId: group }, { results }) => results.map(({ topic, errorCode }) => ({ group, topic, errorCode })),
}).withKafka(apis.deleteShareGroupOffsets, [0, 0], async ({ groupId, topics }, { call }) => {
  const response = await call({ groupId, topics: topics.map(({ name }) => name) });
  const responses = response.results.map((one) => ({ ...kafkaTopic(one), ...kafkaError(one) }));
  return { ...kafkaError(response), responses };
});

function withoutHiddenTopic(one: Result, access: Access): Result {
  const { progress } = one;
  if (!progress?.deadLetterTopic || access.meets(describeTopic, { topic: progress.deadLetterTopic })) return one;
  return { ...one, progress: { ...progress, deadLetterTopic: '' } };
}

/** As in Kafka, an unknown group or partition has no progress and is not an error. */
async function describeOffsets(
  { coordinator }: GroupDependencies,
  groupId: string,
  topics: readonly groups.MemberPartitions[],
): Promise<Response> {
  const found = coordinator.shardForMembers(groupId);
  if (!found.ok) return refused(found);
  const { catalog, shareProgress, clock } = coordinator;
  const state = found.shard.committed.shareGroups.get(groupId);
  const keys = topics.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ groupId, topic, topicId: catalog.find(topic)?.id ?? '', partition })),
  );
  for (const { topicId, partition, head } of topics.length === 0 ? (state?.partitions ?? []) : []) {
    const topic = catalog.nameOf(topicId);
    if (topic !== undefined && head !== null) keys.push({ groupId, topic, topicId, partition });
  }
  const ofLeaders = await shareProgress.askLeaders(keys.filter((key) => storedOf(state, key) !== undefined));
  const results = keys.map((key) => {
    const stored = storedOf(state, key);
    const progress = stored && describeProgress(stored, ofLeaders.get(key), clock.wallMs());
    return { ...result(key.topic, key.partition, 'NONE'), topicId: key.topicId, progress };
  });
  return { ...noError, results };
}

/** Creates the group if necessary, so that its start can be chosen before the first member joins. */
async function alterOffsets(
  { coordinator }: GroupDependencies,
  { groupId, offsets }: shares.AlterShareGroupOffsetsRequest,
): Promise<Response> {
  const keys = offsets.map(({ topic, partition }) => {
    return { groupId, topicId: coordinator.catalog.find(topic)?.id ?? '', partition };
  });
  const ofLeaders = await coordinator.shareProgress.askLeaders(keys);
  // Records that were deleted before the reset must not count as lost jobs.
  const logStarts = keys.map((key) => ofLeaders.get(key)?.confirmedStartOffset ?? 0);
  const found = coordinator.shareGroups.findEmpty(groupId, true);
  if (!found.ok) return refused(found);
  const seen = new Set<string>();
  const results = offsets.map(async ({ topic: name, partition, startOffset }, i) => {
    const topic = coordinator.publisher.image.topics.get(name);
    if (topic?.partitions[partition] === undefined) return result(name, partition, 'UNKNOWN_TOPIC_OR_PARTITION');
    if (!isCount(startOffset)) return result(name, partition, 'INVALID_REQUEST', `${startOffset} is not an offset.`);
    const key = `${name}/${partition}`;
    if (seen.has(key)) return result(name, partition, 'INVALID_REQUEST', 'The request repeats this partition.');
    seen.add(key);
    const logStartOffset = logStarts[i] ?? 0;
    const nextOffset = Math.max(startOffset, logStartOffset);
    const error = await coordinator.shareProgress.reset(found, topic, partition, { nextOffset, logStartOffset });
    return { ...result(name, partition, error), topicId: topic.id };
  });
  return changed(await Promise.all(results));
}

async function deleteOffsets(
  { coordinator }: GroupDependencies,
  { groupId, topics }: shares.DeleteShareGroupOffsetsRequest,
): Promise<Response> {
  const found = coordinator.shareGroups.findEmpty(groupId);
  if (!found.ok) return refused(found);
  const { shard, group } = found;
  const writes = topics.map((topic) => {
    const topicId = coordinator.catalog.find(topic)?.id ?? '';
    const records = group.state.topicTombstones(groupId, topicId);
    return { topic, topicId, write: records.length > 0 ? shard.writeShare(group, records, false) : undefined };
  });
  // The topics without offsets share one empty write, which waits for the earlier ones.
  const ofAbsent = writes.every(({ write }) => write) ? 'NONE' : await shard.writeShare(group, [], false);
  const results: Result[] = [];
  for (const { topic, topicId, write } of writes) {
    if (write !== undefined || ofAbsent !== 'NONE')
      results.push({ ...result(topic, wholeTopic, await (write ?? ofAbsent)), topicId });
    else
      results.push(result(topic, wholeTopic, 'UNKNOWN_TOPIC_OR_PARTITION', 'The group has no offsets for this topic.'));
  }
  return changed(results);
}

/** Clients retry after an error of the coordinator only if it applies to the whole request. */
function changed(results: Result[]): Response {
  const retriable = [wireError('NOT_COORDINATOR'), wireError('COORDINATOR_NOT_AVAILABLE')];
  const error = retriable.find(({ errorCode }) => results.some((one) => one.errorCode === errorCode));
  return { ...(error ?? noError), results };
}

function refused({ error, message }: ShareRefusal): Response {
  return { ...wireError(error, message), results: [] };
}

function result(topic: string, partition: number, error: KafkaErrorName, message?: string): Result {
  return { topic, topicId: '', partition, ...wireError(error, message), progress: undefined };
}

function kafkaError({ errorCode, errorMessage }: WireError): { errorCode: number; errorMessage: string | null } {
  return { errorCode, errorMessage: orNull(errorMessage) };
}

function kafkaTopic({ topic, topicId }: Result): { name: string; topicId: string } {
  return { name: topic, topicId: topicId || zeroUuid };
}

function byTopic({ results }: Response) {
  return Array.from(groupBy(results, ({ topic }) => topic).values(), (ofTopic) => ({
    partitions: ofTopic.map((one) => ({ partitionIndex: one.partition, ...one.progress, ...kafkaError(one) })),
    ...kafkaTopic(ofTopic.find(({ topicId }) => topicId !== '') ?? (ofTopic[0] as Result)),
  }));
}
