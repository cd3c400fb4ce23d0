import type { Status } from './group-types.ts';
import {
  copartitionedTopics,
  type InternalTopic,
  inputsOf,
  internalTopicsOf,
  namesOf,
  type Subtopology,
  type Topology,
} from './topology.ts';

/** Keeps the record of a member that holds all tasks within the size that the next coordinator can decode. */
export const tasksMax = 50_000;
/** Limits the size of a status, which is sent with every heartbeat. */
const listedMax = 10;

/** The tasks of one subtopology. */
export interface TaskGroup {
  readonly subtopologyId: string;
  readonly count: number;
  /** Its tasks have changelogs, so they can have standbys. */
  readonly isStateful: boolean;
}

/** A topology applied to the topics of the cluster. */
export interface TaskPlan {
  /** The reason why the application cannot run. If set, the plan has no tasks. */
  readonly obstacle: Status | undefined;
  readonly taskGroups: readonly TaskGroup[];
  /** The partition count of each topic for which it could be derived. */
  readonly partitions: ReadonlyMap<string, number>;
  /** The topics to create, with their numbers of partitions. */
  readonly missing: readonly InternalTopic[];
}

/** Undefined for a topic that does not exist. */
type PartitionsOf = (topic: string) => number | undefined;

export function planTasks(topology: Topology, existing: PartitionsOf): TaskPlan {
  const { subtopologies } = topology;
  const absent = subtopologies
    .flatMap(({ sourceTopics }) => sourceTopics)
    .filter((name) => existing(name) === undefined);
  if (absent.length > 0) return blocked('MISSING_SOURCE_TOPICS', `Source topics are missing: ${listed(absent)}.`);
  const partitions = derivePartitions(topology, existing);
  for (const subtopology of subtopologies) {
    const problem = alignInputs(subtopology, partitions, existing) ?? sizeTopics(subtopology, partitions, existing);
    if (problem !== undefined) return blocked('INCORRECTLY_PARTITIONED_TOPICS', problem);
  }
  const taskGroups = subtopologies.map((one) => ({
    subtopologyId: one.subtopologyId,
    count: largest(inputsOf(one), partitions),
    isStateful: one.stateChangelogTopics.length > 0,
  }));
  const tasks = taskGroups.reduce((sum, { count }) => sum + count, 0);
  if (tasks > tasksMax) {
    return blocked('INCORRECTLY_PARTITIONED_TOPICS', `The topics require ${tasks} tasks. The limit is ${tasksMax}.`);
  }
  const missing = subtopologies
    .flatMap(internalTopicsOf)
    .filter(({ name }) => existing(name) === undefined)
    .map((topic) => ({ ...topic, partitions: partitions.get(topic.name) ?? 0 }));
  if (missing.length === 0) return { obstacle: undefined, taskGroups, partitions, missing };
  const detail = `Internal topics are missing: ${listed(namesOf(missing))}.`;
  return { ...blocked('MISSING_INTERNAL_TOPICS', detail), partitions, missing };
}

/**
 * The partition counts of source and repartition topics. A repartition topic without an explicit count inherits the
 * largest upstream count. Foreign-key joins create cycles, so the counts are propagated downstream, largest first.
 */
export function derivePartitions({ subtopologies }: Topology, existing: PartitionsOf): Map<string, number> {
  const readers = new Map(subtopologies.flatMap((one) => inputsOf(one).map((name) => [name, one] as const)));
  const partitions = new Map<string, number>();
  for (const { sourceTopics, repartitionSourceTopics } of subtopologies) {
    for (const name of sourceTopics) partitions.set(name, existing(name) ?? 0);
    for (const topic of repartitionSourceTopics) if (topic.partitions > 0) partitions.set(topic.name, topic.partitions);
  }
  const visited = new Set<Subtopology>();
  const spread = (topic: string, count: number): void => {
    const reader = readers.get(topic);
    if (reader === undefined || visited.has(reader)) return;
    visited.add(reader);
    for (const sink of reader.repartitionSinkTopics) {
      if (partitions.has(sink)) continue;
      partitions.set(sink, count);
      spread(sink, count);
    }
  };
  for (const [topic, count] of [...partitions].sort(([, a], [, b]) => b - a)) spread(topic, count);
  return partitions;
}

/** Gives joined topics the same partition count. Returns an error message if that is not possible. */
function alignInputs(
  subtopology: Subtopology,
  partitions: Map<string, number>,
  existing: PartitionsOf,
): string | undefined {
  const flexible = new Set<string>();
  for (const { name } of subtopology.repartitionSourceTopics.filter((topic) => topic.partitions === 0)) {
    // Any partition count is correct for such a topic, and the leader of a classic group may have derived a different
    // count.
    const count = existing(name);
    if (count === undefined) flexible.add(name);
    else partitions.set(name, count);
  }
  for (const names of copartitionedTopics(subtopology)) {
    const fixed = names.filter((name) => !flexible.has(name));
    const count = largest(fixed.length > 0 ? fixed : names, partitions);
    if (fixed.some((name) => partitions.get(name) !== count)) {
      const counts = listed(fixed.map((name) => `${name} has ${partitions.get(name)}`));
      return `Joined topics need the same number of partitions: ${counts}. Repartition one side of the join.`;
    }
    for (const name of names) partitions.set(name, count);
  }
  return undefined;
}

/**
 * Gives each changelog one partition per task. Returns an error message if an internal topic exists with a different
 * partition count.
 */
function sizeTopics(
  subtopology: Subtopology,
  partitions: Map<string, number>,
  existing: PartitionsOf,
): string | undefined {
  const inputs = inputsOf(subtopology);
  const tasks = largest(inputs, partitions);
  const isInput = new Set(inputs);
  for (const { name } of internalTopicsOf(subtopology)) {
    if (!isInput.has(name)) partitions.set(name, tasks);
    const [needed, found] = [partitions.get(name), existing(name)];
    if (found !== undefined && found !== needed) {
      return `Internal topic ${name} has ${found} partitions and needs ${needed}. Reset the application.`;
    }
  }
  return undefined;
}

function largest(topics: readonly string[], partitions: ReadonlyMap<string, number>): number {
  return topics.reduce((max, name) => Math.max(max, partitions.get(name) ?? 0), 0);
}

function blocked(name: Status['name'], detail: string): TaskPlan {
  return { obstacle: { name, detail }, taskGroups: [], partitions: new Map(), missing: [] };
}

function listed(items: readonly string[]): string {
  const more = items.length > listedMax ? ` and ${items.length - listedMax} more` : '';
  return `${items.slice(0, listedMax).join(', ')}${more}`;
}
