import { apis, errorCodes, zeroUuid } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { flattened, nested } from '../by-topic.ts';
import { repeatUntil } from '../quick-retries.ts';
import { metadataOf } from './lookups.ts';
import { type CallContext, inOrderOf, inPartitionOrderOf, type Translation, translate } from './translation.ts';

/** Kafka's own message does not name the quota. */
const throttled = 'the client has exceeded its quota controller_mutation_rate';

const withDefaults = {
  min: 4,
  feature: "default sizes of new topics (set 'partitions' and 'replicationFactor', or 'replication.factor' in Streams)",
};

const createTopics = translate(brokerMethods.createTopics, async (request, context) => {
  const topics = request.topics.map(({ name, numPartitions, replicationFactor, assignments, configs }) => ({
    name,
    numPartitions,
    replicationFactor,
    assignments: assignments.map(({ brokerIds }, partitionIndex) => ({ partitionIndex, brokerIds })),
    configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
  }));
  const usesDefaults = topics.some(
    (one) => one.assignments.length === 0 && Math.min(one.numPartitions, one.replicationFactor) < 0,
  );
  const versions = usesDefaults ? withDefaults : { min: 1 };
  const change = context.connection.call(apis.createTopics, { ...request, topics }, versions);
  // Before version 5, the response does not repeat the sizes.
  const results = resultsOf(topics, (await change).topics).map((result, i) => ({
    ...result,
    numPartitions: Math.max(result.numPartitions, topics[i]?.numPartitions ?? -1),
    replicationFactor: result.replicationFactor > 0 ? result.replicationFactor : (topics[i]?.replicationFactor ?? -1),
  }));
  if (!request.validateOnly) await untilVisible(context, results, (count) => count > 0);
  return { topics: results };
});

const deleteTopics = translate(brokerMethods.deleteTopics, async ({ names, timeoutMs }, context) => {
  const topics = names.map((name) => ({ name }));
  const change = context.connection.call(apis.deleteTopics, { topics, topicNames: names, timeoutMs });
  const results = resultsOf(topics, (await change).topics);
  await untilVisible(context, results, (count) => count === 0);
  return { topics: results };
});

const createPartitions = translate(brokerMethods.createPartitions, async (request, context) => {
  const topics = request.topics.map((one) => ({
    ...one,
    assignments: one.assignments.length > 0 ? one.assignments : null,
  }));
  const change = context.connection.call(apis.createPartitions, { ...request, topics });
  const results = resultsOf(topics, (await change).results);
  const wanted = new Map(topics.map(({ name, count }) => [name, count]));
  if (!request.validateOnly) await untilVisible(context, results, (count, name) => count >= (wanted.get(name) ?? 0));
  return { topics: results };
});

const deleteRecords = translate(brokerMethods.deleteRecords, async ({ partitions, timeoutMs }, { connection }) => {
  const topics = nested(partitions, ({ partition, beforeOffset }) => ({
    partitionIndex: partition,
    offset: beforeOffset,
  }));
  const response = await connection.call(apis.deleteRecords, { topics, timeoutMs: Math.ceil(timeoutMs) });
  return { partitions: inPartitionOrderOf(partitions, flattened(response.topics)) };
});

interface TopicResponse extends Partial<Pick<broker.TopicResult, 'topicId' | 'numPartitions' | 'replicationFactor'>> {
  readonly name: string | null;
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

function resultsOf(
  asked: readonly { readonly name: string }[],
  responses: readonly TopicResponse[],
): broker.TopicResult[] {
  const results = responses.map(({ name, topicId = zeroUuid, errorCode, errorMessage, ...sizes }) => ({
    name: name ?? '',
    topicId: topicId === zeroUuid ? '' : topicId,
    errorCode,
    errorMessage: errorCode === errorCodes.THROTTLING_QUOTA_EXCEEDED ? throttled : (errorMessage ?? ''),
    numPartitions: sizes.numPartitions ?? -1,
    replicationFactor: sizes.replicationFactor ?? -1,
  }));
  const names = asked.map(({ name }) => name);
  return inOrderOf(names, results, ({ name }) => name);
}

/**
 * Kafka's controller responds before the brokers have learned of a change. Waits briefly until this broker has learned
 * of it.
 */
async function untilVisible(
  context: CallContext,
  results: readonly broker.TopicResult[],
  isDone: (partitionsCount: number, name: string) => boolean,
): Promise<void> {
  // The results are returned without delay if the next request would have to wait for a quota.
  if (context.connection.throttledUntilMs > context.pool.settings.runtime.clock.monotonicMs()) return;
  // A topic that exists may have been created by another client just now.
  const changed = results.filter(({ errorCode }) => errorCode === 0 || errorCode === errorCodes.TOPIC_ALREADY_EXISTS);
  const names = changed.map(({ name }) => name);
  const visible = repeatUntil(
    context.state.timers,
    () => metadataOf(context.connection, names),
    ({ topics }) => topics.every(({ name, partitions }) => isDone(partitions.length, name ?? '')),
  );
  // The change has been applied. An error here would make the SDK repeat it.
  await visible.catch(() => {});
}

export const topicCalls: readonly Translation[] = [createTopics, deleteTopics, createPartitions, deleteRecords];
