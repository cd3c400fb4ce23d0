import {
  type Admin,
  type NewTopic,
  TopicExistsError,
  type TopicFilter,
  UnknownTopicOrPartitionError,
} from '@naru/client';
import { internalTopics, taskGroups } from '../application/plan.ts';
import { TopologyError } from '../errors.ts';
import { readsTopic, type Topology } from '../topology/topology.ts';

/**
 * Checks the input topics, and creates missing repartition and changelog topics. Returns the partition counts of all
 * these topics. Throws `TopologyError` if input topics are missing or partition counts do not match.
 */
export async function prepareTopics(
  admin: Admin,
  topology: Topology,
  applicationId: string,
  replicationFactor = -1,
): Promise<Map<string, number>> {
  const named = taskGroups(topology, applicationId);
  const listed = named.some(({ patterns }) => patterns.length > 0) ? await admin.listTopics() : [];
  const groups = taskGroups(
    topology,
    applicationId,
    listed.map(({ name }) => name),
  );
  const globals = topology.globals.map(({ topic }) => topic);
  const used = groups.flatMap(({ topics, changelogs }) => [...topics, ...changelogs.map(({ topic }) => topic)]);
  const counts = await partitionCounts(admin, [...new Set([...used, ...globals])]);
  const own = new Set(named.flatMap(({ repartitionSources }) => repartitionSources.map(({ topic }) => topic)));
  const inputs = [...named.flatMap(({ topics }) => topics), ...globals].filter((topic) => !own.has(topic));
  const missing = inputs.filter((topic) => !counts.has(topic));
  if (missing.length > 0) throw missingTopics(topology, missing);
  const needed = internalTopics(topology, applicationId, counts).map((topic) =>
    replicationFactor > 0 ? { ...topic, replicationFactor } : topic,
  );
  checkPartitions(needed, counts, applicationId);
  await create(
    admin,
    needed.filter(({ name }) => !counts.has(name)),
    applicationId,
  );
  for (const { name, partitions } of needed) counts.set(name, partitions as number);
  return counts;
}

/** Returns the subscription of the application's consumers. */
export function subscribedTopics(topology: Topology, applicationId: string): readonly string[] | TopicFilter {
  const groups = taskGroups(topology, applicationId);
  const named = new Set(groups.flatMap(({ topics }) => topics));
  const patterns = groups.flatMap((group) => group.patterns);
  if (patterns.length === 0) return [...named];
  const sources = topology.nodes.filter((node) => node.kind === 'source');
  return {
    test: (topic) => named.has(topic) || sources.some((source) => readsTopic(source, topic)),
    toString: () => [...named, ...patterns].join(', '),
  };
}

function missingTopics(topology: Topology, missing: readonly string[]): TopologyError {
  const nodes = [...topology.nodes, ...topology.globals.flatMap((global) => global.nodes)];
  const readers = nodes.filter((node) => node.kind === 'source' && missing.some((topic) => readsTopic(node, topic)));
  const names = readers.map(({ name }) => name).join(', ');
  return new TopologyError(`create the topics that the application reads: ${missing.join(', ')} (read by ${names})`);
}

async function create(admin: Admin, topics: readonly NewTopic[], applicationId: string): Promise<void> {
  if (topics.length === 0) return;
  for (const { error } of await admin.createTopics(topics).settled())
    if (error !== undefined && !(error instanceof TopicExistsError)) throw error;
  // Another instance may have created the topic first.
  checkPartitions(
    topics,
    await partitionCounts(
      admin,
      topics.map(({ name }) => name),
    ),
    applicationId,
  );
}

/** Returns the counts of the topics that exist. A missing permission is an error, not a missing topic. */
export async function partitionCounts(
  admin: Admin,
  topics: readonly string[],
  options?: { readonly timeoutMs: number },
): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for (const topic of topics.length === 0 ? [] : await admin.describeTopics(topics, options).settled()) {
    if ('partitions' in topic) counts.set(topic.name, topic.partitions.length);
    else if (!(topic.error instanceof UnknownTopicOrPartitionError)) throw topic.error;
  }
  return counts;
}

function checkPartitions(
  needed: readonly NewTopic[],
  existing: ReadonlyMap<string, number>,
  applicationId: string,
): void {
  for (const { name, partitions } of needed) {
    const count = existing.get(name);
    if (count !== undefined && count !== partitions)
      throw new TopologyError(
        `the topic ${name} has ${count} partitions, but the application needs ${partitions}. ` +
          'If its input topics have changed, stop all instances and rebuild the state from the input with ' +
          `kafka-streams-application-reset --application-id ${applicationId} --input-topics TOPICS. ` +
          'Deleting only the internal topics loses the state, because the committed offsets remain',
      );
  }
}
