import { derivePartitions } from './task-plan.ts';
import { type InternalTopic, internalTopicsOf, namesOf, type Subtopology, type Topology } from './topology.ts';

/**
 * These limits bound the work for a topology, and keep its record within the size that the next coordinator can decode.
 */
const limits = { subtopologies: 1_000, copartitionGroups: 100, entries: 30_000, textBytes: 1_024 } as const;
const int16Max = 32_767;

/** The reason why a topology is invalid regardless of the existing topics. Undefined for a valid topology. */
export function topologyProblem(topology: Topology): string | undefined {
  const { epoch, subtopologies } = topology;
  if (epoch < 0) return 'The epoch of a topology must not be negative.';
  if (subtopologies.length > limits.subtopologies) {
    return `A topology has at most ${limits.subtopologies} subtopologies.`;
  }
  if (subtopologies.reduce((sum, one) => sum + entriesOf(one), 0) > limits.entries) {
    return `A topology lists at most ${limits.entries} topics and settings.`;
  }
  for (const subtopology of subtopologies) {
    const { subtopologyId: id } = subtopology;
    if (id === '' || isTooLong(id)) return `The id of a subtopology has 1 to ${limits.textBytes} bytes.`;
    const problem = subtopologyProblem(subtopology);
    if (problem !== undefined) return `Subtopology ${id} ${problem}.`;
  }
  return connectionProblem(topology);
}

function entriesOf(one: Subtopology): number {
  const lists = [
    one.sourceTopics,
    one.repartitionSinkTopics,
    ...[...one.repartitionSourceTopics, ...one.stateChangelogTopics].map(({ topicConfigs }) => topicConfigs),
    ...one.copartitionGroups.flatMap((group) => [group.sourceTopics, group.repartitionSourceTopics]),
  ];
  return lists.reduce((sum, { length }) => sum + 1 + length, 0);
}

function subtopologyProblem(subtopology: Subtopology): string | undefined {
  const { sourceTopics, repartitionSourceTopics, stateChangelogTopics, copartitionGroups } = subtopology;
  if (subtopology.sourceTopicRegex.length > 0) return 'reads a pattern. Name its topics, or use a classic group';
  if (sourceTopics.length + repartitionSourceTopics.length === 0) return 'reads no topic';
  const sized = stateChangelogTopics.find(({ partitions }) => partitions !== 0);
  if (sized !== undefined) return `sets the partitions of changelog ${sized.name}, which has one for each task`;
  if (copartitionGroups.length > limits.copartitionGroups) {
    return `has more than ${limits.copartitionGroups} co-partition groups`;
  }
  const isInRange = copartitionGroups.every(
    (group) =>
      group.sourceTopicRegex.length === 0 &&
      group.sourceTopics.every((index) => index in sourceTopics) &&
      group.repartitionSourceTopics.every((index) => index in repartitionSourceTopics),
  );
  if (!isInRange) return 'has a co-partition group with an index that names no topic';
  return [...repartitionSourceTopics, ...stateChangelogTopics].map(topicProblem).find((one) => one !== undefined);
}

function topicProblem({ name, partitions, replicationFactor, topicConfigs }: InternalTopic): string | undefined {
  if (partitions < 0) return `asks for ${partitions} partitions of ${name}`;
  if (replicationFactor < -1 || replicationFactor > int16Max)
    return `asks for ${replicationFactor} replicas of ${name}`;
  const isLong = topicConfigs.some(({ key, value }) => isTooLong(key) || isTooLong(value));
  return isLong ? `has a setting of ${name} with more than ${limits.textBytes} bytes` : undefined;
}

function connectionProblem(topology: Topology): string | undefined {
  const { subtopologies } = topology;
  const id = firstDuplicate(subtopologies.map(({ subtopologyId }) => subtopologyId));
  if (id !== undefined) return `Two subtopologies have the id ${id}.`;
  // A group has one offset for a partition, and a changelog has one writer.
  const shared = firstDuplicate(
    subtopologies.flatMap((one) => [...one.sourceTopics, ...namesOf(internalTopicsOf(one))]),
  );
  if (shared !== undefined) return `Topic ${shared} is a source or a changelog more than once.`;
  const derived = derivePartitions(topology, () => 1);
  const unfed = subtopologies.flatMap((one) => namesOf(one.repartitionSourceTopics)).find((name) => !derived.has(name));
  if (unfed === undefined) return undefined;
  return `No source topic leads to repartition topic ${unfed}, so its number of partitions is unknown.`;
}

function firstDuplicate(names: readonly string[]): string | undefined {
  return names.toSorted().find((name, i, sorted) => name === sorted[i + 1]);
}

function isTooLong(text: string): boolean {
  return Buffer.byteLength(text) > limits.textBytes;
}
