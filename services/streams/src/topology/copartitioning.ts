// The messages are the same as in Java, because users search for them. Each is followed by a hint.
import { TopologyError } from '../errors.ts';
import { namedTopics, type Topology } from './topology.ts';

/** Topics with their numbers of partitions. */
export type Counts = readonly (readonly [topic: string, partitions: number])[];

/** Throws if joined repartition topics are configured with different partition counts. Needs no cluster. */
export function checkFixedPartitions({ copartitioned, fixedPartitions }: Topology): void {
  for (const sources of copartitioned) {
    const topics = [...sources].flatMap(namedTopics);
    const fixed = [...fixedPartitions].filter(([topic]) => topics.includes(topic));
    if (differ(fixed))
      throw new TopologyError(
        `Invalid topology: Following topics do not have the same number of partitions: ${listed(fixed)}\n` +
          "Give the joined streams the same 'partitions', or give the option to only one of them.",
      );
  }
}

/**
 * Returns the partition count of joined topics, or undefined if none of them determines it. Throws if they differ.
 * `inputs` are existing topics, and `fixed` are repartition topics with the option `partitions`.
 */
export function commonPartitions(inputs: Counts, fixed: Counts, clientId: string | undefined): number | undefined {
  const prefix = `Invalid topology: ${clientId === undefined ? '' : `stream-thread [${clientId}] `}`;
  if (differ(inputs))
    throw new TopologyError(
      `${prefix}Topics not co-partitioned: ${listed(inputs)}\n` +
        'Joined topics need the same number of partitions: repartition() one of them, or read it as a global table.',
    );
  const common = (inputs[0] ?? fixed[0])?.[1];
  for (const [topic, partitions] of fixed)
    if (partitions !== common)
      throw new TopologyError(
        `${prefix}Number of partitions [${partitions}] of repartition topic [${topic}] ` +
          `doesn't match number of partitions [${common}] of the source topic.\n` +
          "Remove the option 'partitions', so that the topic uses the partition count that the join requires.",
      );
  return common;
}

function differ(counts: Counts): boolean {
  return new Set(counts.map(([, partitions]) => partitions)).size > 1;
}

function listed(counts: Counts): string {
  const sorted = counts.toSorted(([a], [b]) => (a < b ? -1 : 1));
  return `[{${sorted.map(([topic, partitions]) => `${topic}=${partitions}`).join(', ')}}]`;
}
