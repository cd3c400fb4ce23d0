import type { InternalTopic, Subtopology, Topology } from '../topology.ts';

export function internal(name: string, fields: Partial<InternalTopic> = {}): InternalTopic {
  return { name, partitions: 0, replicationFactor: 0, topicConfigs: [], ...fields };
}

/** The ids of the subtopologies are their indexes. */
export function topologyOf(...parts: readonly Partial<Subtopology>[]): Topology {
  const subtopologies = parts.map((part, i) => ({
    subtopologyId: String(i),
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
    ...part,
  }));
  return { epoch: 0, subtopologies };
}

/** Subtopology 0 repartitions the source, and subtopology 1 has a store. */
export function counting(source: string): Topology {
  const changelog = internal('app-changelog', { topicConfigs: [{ key: 'cleanup.policy', value: 'compact' }] });
  return topologyOf(
    { sourceTopics: [source], repartitionSinkTopics: ['app-repartition'] },
    { repartitionSourceTopics: [internal('app-repartition')], stateChangelogTopics: [changelog] },
  );
}
