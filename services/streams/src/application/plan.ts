import type { NewTopic } from '@naru/client';
import { TopologyError } from '../errors.ts';
import { changelogSettings } from '../stores/changelog-configs.ts';
import { type Counts, commonPartitions } from '../topology/copartitioning.ts';
import type { SourceNode, TopologyNode } from '../topology/node.ts';
import { namedTopics, readsTopic, type Topology } from '../topology/topology.ts';

type TopicConfigs = Readonly<Record<string, string | number>>;

/** The topics that a set of sources reads, by their full names in the cluster. */
export interface Subscription {
  /** Input and repartition topics, and the known topics that match a pattern. */
  readonly topics: readonly string[];
  /** A pattern must match the whole topic name. */
  readonly patterns: readonly RegExp[];
}

export interface RepartitionTopic {
  readonly topic: string;
  /** Undefined if the number is derived from other topics. */
  readonly partitions: number | undefined;
  readonly configs: TopicConfigs;
}

export interface Changelog {
  readonly store: string;
  readonly topic: string;
  /** True for an input topic, which the application neither writes nor creates. */
  readonly isSource: boolean;
  readonly configs: TopicConfigs;
  /** Set if the task deletes the changes that are older by this much stream time. */
  readonly retentionMs: number | undefined;
}

/** A sub-topology with the stores of its tasks and the topics that they read and write. */
export interface TaskGroup extends Subscription {
  /** The id shown by `describe()`. It is not an index, because global stores also consume ids. */
  readonly id: number;
  readonly nodes: readonly TopologyNode[];
  /** Ordered by the first node that uses each store. */
  readonly stores: readonly string[];
  readonly repartitionSources: readonly RepartitionTopic[];
  readonly repartitionSinks: readonly string[];
  /** The changelogs of the stores that have logging enabled. */
  readonly changelogs: readonly Changelog[];
  /** The topics in each group must have the same number of partitions. */
  readonly copartitionGroups: readonly Subscription[];
}

const common = { 'message.timestamp.type': 'CreateTime' };
const repartitionConfigs = { ...common, 'cleanup.policy': 'delete', 'retention.ms': -1, 'segment.bytes': 52_428_800 };

/** The sub-topologies of an application. Patterns are matched against the topics in `known`. */
export function taskGroups(topology: Topology, applicationId: string, known: Iterable<string> = []): TaskGroup[] {
  const fullName = (topic: string): string => nameOf(topology, topic, applicationId);
  const isInternal = (topic: unknown): topic is string => topology.internalTopics.has(topic as string);
  const matched = matchPatterns(topology, applicationId, known);
  const subscription = (sources: readonly SourceNode[]): Subscription => ({
    topics: sources.flatMap((source) => matched.get(source) ?? namedTopics(source).map(fullName)),
    patterns: sources.flatMap(({ topics }) => (topics instanceof RegExp ? [topics] : [])),
  });
  return topology.subTopologies.map(({ id, nodes }) => {
    const sources = nodes.filter((node) => node.kind === 'source');
    const written = new Set(nodes.flatMap((node) => (node.kind === 'sink' ? [node.topic] : [])));
    const stores = [...new Set(nodes.flatMap((node) => (node.kind === 'processor' ? [...node.stores] : [])))];
    const joined = topology.copartitioned.filter((group) => sources.some((source) => group.has(source)));
    return {
      id,
      nodes,
      ...subscription(sources),
      stores,
      repartitionSources: sources
        .flatMap(namedTopics)
        .filter(isInternal)
        .map((topic) => ({
          topic: fullName(topic),
          partitions: topology.fixedPartitions.get(topic),
          configs: repartitionConfigs,
        })),
      repartitionSinks: [...written].filter(isInternal).map(fullName),
      changelogs: stores.flatMap((store) => {
        const changelog = topology.changelogOf(store, applicationId);
        if (changelog === undefined) return [];
        const { configs, retentionMs } = changelogSettings({ topicConfigs: {}, ...topology.stores.get(store) });
        return [{ store, ...changelog, configs: { ...common, ...configs }, retentionMs }];
      }),
      copartitionGroups: joined.map((group) => subscription(sources.filter((source) => group.has(source)))),
    };
  });
}

export function nameOf(topology: Topology, topic: string, applicationId: string): string {
  return topology.internalTopics.has(topic) ? `${applicationId}-${topic}` : topic;
}

export function changelogOf(store: string, applicationId: string): string {
  return `${applicationId}-${store}-changelog`;
}

/**
 * Returns the internal topics that the application needs. `existing` maps input and internal topics to their partition
 * counts. Throws if joined topics are not co-partitioned; `clientId` appears in the message. Topics that depend on a
 * pattern without a match are omitted, because their partition count is not known yet.
 */
export function internalTopics(
  topology: Topology,
  applicationId: string,
  existing: ReadonlyMap<string, number>,
  clientId?: string,
): NewTopic[] {
  const groups = taskGroups(topology, applicationId, existing.keys());
  const counts = partitionCounts(groups, existing, clientId);
  const repartition = groups
    .flatMap(({ repartitionSources }) => repartitionSources)
    .map(({ topic, configs }) => ({ name: topic, partitions: highest([topic], counts), configs }));
  const changelogs = groups.flatMap(({ changelogs, topics }) =>
    changelogs
      .filter(({ isSource }) => !isSource)
      .map(({ topic, configs }) => ({ name: topic, partitions: highest(topics, counts), configs })),
  );
  return [...repartition, ...changelogs].filter(({ partitions }) => partitions > 0);
}

/**
 * Returns `existing` plus the repartition topics. The partition count of a repartition topic is the first of these that
 * is known: the configured count, the count of the topics it is joined with, its current count, or the number of tasks
 * that write to it.
 */
function partitionCounts(
  groups: readonly TaskGroup[],
  existing: ReadonlyMap<string, number>,
  clientId: string | undefined,
): Map<string, number> {
  const repartition = groups.flatMap(({ repartitionSources }) => repartitionSources);
  const own = new Set(repartition.map(({ topic }) => topic));
  const fixed: Counts = repartition.flatMap(({ topic, partitions }) => (partitions ? [[topic, partitions]] : []));
  const inputs = [...existing].filter(([topic, partitions]) => partitions > 0 && !own.has(topic));
  const joined = groups.flatMap(({ copartitionGroups }) => copartitionGroups.map(({ topics }) => topics));
  const counts = new Map([...existing, ...fixed]);
  for (const topics of joined) {
    const among = (all: Counts): Counts => all.filter(([topic]) => topics.includes(topic));
    const partitions = commonPartitions(among(inputs), among(fixed), clientId) ?? highest(topics, counts);
    for (const topic of topics) counts.set(topic, partitions);
  }
  const open = [...own].filter((topic) => !counts.get(topic));
  const upstream = open.map((topic) => [
    ...groups.filter(({ repartitionSinks }) => repartitionSinks.includes(topic)).flatMap(({ topics }) => topics),
    ...(joined.find((topics) => topics.includes(topic)) ?? []),
  ]);
  // Foreign-key joins create cycles. Each round propagates the counts by at least one topic.
  for (let round = 0; round < open.length; round++)
    for (const [i, topic] of open.entries()) counts.set(topic, highest(upstream[i] as string[], counts));
  return counts;
}

function highest(topics: readonly string[], counts: ReadonlyMap<string, number>): number {
  return topics.reduce((most, topic) => Math.max(most, counts.get(topic) ?? 0), 0);
}

/** Maps each source with a pattern to the matching topics. Internal topics never match. */
function matchPatterns(topology: Topology, applicationId: string, known: Iterable<string>): Map<SourceNode, string[]> {
  const sources = topology.nodes
    .filter((node) => node.kind === 'source')
    .filter(({ topics }) => topics instanceof RegExp);
  const own = new Set([
    ...Array.from(topology.internalTopics, (topic) => nameOf(topology, topic, applicationId)),
    ...Array.from(topology.stores.keys(), (store) => changelogOf(store, applicationId)),
  ]);
  const matched = new Map(sources.map((source) => [source, [] as string[]]));
  for (const topic of [...known].filter((name) => !own.has(name)).sort()) {
    const [source, other] = sources.filter((one) => readsTopic(one, topic));
    if (source === undefined) continue;
    if (other !== undefined)
      throw new TopologyError(
        `Topic ${topic} matches the patterns of both ${source.name} and ${other.name}: make one of them narrower`,
      );
    matched.get(source)?.push(topic);
  }
  return matched;
}
