import type { TopicPartition } from '@naru/client';
import { UsageError } from '../flags.ts';
import { partitionOf, readList, topicOf } from '../partition-file.ts';
import { partitionName, sortedPartitions } from '../partitions.ts';

/** A partition and the brokers of its replicas. */
export interface Placement extends TopicPartition {
  readonly replicas: readonly number[];
  /** `log_dirs` of the file: the directory of each replica. `any` lets the broker choose. */
  readonly directories?: readonly string[];
}

const reassignmentFlag = 'reassignment-json-file';
const topicsFlag = 'topics-to-move-json-file';

/** Reads `--reassignment-json-file`: `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2]}]}`. */
export function readReassignment(file: string): readonly Placement[] {
  const placements = readList(reassignmentFlag, file, 'partitions').map((entry): Placement => {
    const partition = partitionOf(reassignmentFlag, entry);
    const replicas = replicasOf(entry);
    return { ...partition, replicas, ...directoriesOf(entry, replicas) };
  });
  if (placements.length === 0) throw new UsageError(`--${reassignmentFlag}: ${file} names no partition`);
  const names = placements.map(partitionName);
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) throw new UsageError(`--${reassignmentFlag}: ${twice} is listed twice`);
  return placements;
}

function replicasOf({ replicas, topic, partition }: Record<string, unknown>): readonly number[] {
  const name = `${topic}-${partition}`;
  const isBroker = (id: unknown): id is number => typeof id === 'number' && Number.isSafeInteger(id) && id >= 0;
  if (!Array.isArray(replicas) || replicas.length === 0 || !replicas.every(isBroker)) {
    throw new UsageError(`--${reassignmentFlag}: "replicas" of ${name} is not a list of broker ids`);
  }
  if (new Set(replicas).size !== replicas.length) {
    throw new UsageError(`--${reassignmentFlag}: a broker is listed twice in the replicas of ${name}`);
  }
  return replicas;
}

function directoriesOf(
  { log_dirs: directories, topic, partition }: Record<string, unknown>,
  replicas: readonly number[],
): Pick<Placement, 'directories'> {
  if (directories === undefined) return {};
  const isList = Array.isArray(directories) && directories.every((each) => typeof each === 'string');
  if (isList && directories.length === replicas.length) return { directories };
  throw new UsageError(
    `--${reassignmentFlag}: "log_dirs" of ${topic}-${partition} must have a directory, or "any", for each of its ${replicas.length} replicas`,
  );
}

/** Reads `--topics-to-move-json-file`: `{"topics": [{"topic": "foo"}], "version": 1}`. */
export function readTopics(file: string): readonly string[] {
  return [...new Set(readList(topicsFlag, file, 'topics').map((entry) => topicOf(topicsFlag, entry)))];
}

export function formatPlacements(placements: readonly Placement[]): string {
  const partitions = sortedPartitions(placements).map(({ topic, partition, replicas, directories }) => {
    return { topic, partition, replicas, log_dirs: directories ?? replicas.map(() => 'any') };
  });
  return JSON.stringify({ version: 1, partitions });
}
