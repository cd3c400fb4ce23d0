import type { StreamsValue } from '../records/streams-group-records.ts';

/** The coordinator's view of an application: the topics that its subtopologies read and write. */
export type Topology = StreamsValue<'streams-topology'>;
export type Subtopology = Topology['subtopologies'][number];
export type InternalTopic = Subtopology['stateChangelogTopics'][number];

export const noTopology: Topology = { epoch: 0, subtopologies: [] };

export function namesOf(topics: readonly InternalTopic[]): readonly string[] {
  return topics.map(({ name }) => name);
}

/** The topics that the tasks of a subtopology read. */
export function inputsOf({ sourceTopics, repartitionSourceTopics }: Subtopology): readonly string[] {
  return [...sourceTopics, ...namesOf(repartitionSourceTopics)];
}

/** The topics that the coordinator creates. A source topic that a table uses as its changelog is not included. */
export function internalTopicsOf(subtopology: Subtopology): readonly InternalTopic[] {
  const inputs = new Set(inputsOf(subtopology));
  const changelogs = subtopology.stateChangelogTopics.filter(({ name }) => !inputs.has(name));
  return [...subtopology.repartitionSourceTopics, ...changelogs];
}

export function topicsOf({ subtopologies }: Topology): ReadonlySet<string> {
  return new Set(
    subtopologies.flatMap((one) => [
      ...inputsOf(one),
      ...one.repartitionSinkTopics,
      ...namesOf(one.stateChangelogTopics),
    ]),
  );
}

/** The sets of topics that need the same number of partitions. Groups with a topic in common are one set. */
export function copartitionedTopics(subtopology: Subtopology): readonly (readonly string[])[] {
  const setOf = new Map<string, readonly string[]>();
  for (const group of subtopology.copartitionGroups) {
    const names = [
      ...group.sourceTopics.flatMap((index) => subtopology.sourceTopics[index] ?? []),
      ...group.repartitionSourceTopics.flatMap((index) => subtopology.repartitionSourceTopics[index]?.name ?? []),
    ];
    const merged = [...new Set([...new Set(names)].map((name) => setOf.get(name) ?? [name]))].flat();
    for (const name of merged) setOf.set(name, merged);
  }
  return [...new Set(setOf.values())];
}

/** Compares subtopologies without regard to the order of lists, which clients take from hash tables. */
export function isSameTopology(one: Topology, other: Topology): boolean {
  return one.epoch === other.epoch && canonical(one) === canonical(other);
}

function canonical({ subtopologies }: Topology): string {
  // The settings of internal topics are omitted, because they matter only when a topic is created.
  const texts = subtopologies.map((one) =>
    JSON.stringify([
      one.subtopologyId,
      one.sourceTopics.toSorted(),
      one.repartitionSinkTopics.toSorted(),
      one.repartitionSourceTopics.map(({ name, partitions }) => `${name}:${partitions}`).sort(),
      namesOf(one.stateChangelogTopics).toSorted(),
      copartitionedTopics(one)
        .map((names) => names.toSorted().join())
        .sort(),
    ]),
  );
  return texts.sort().join();
}
