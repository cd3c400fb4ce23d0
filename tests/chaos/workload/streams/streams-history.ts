/** The computation of the application in the cells `streams/…`, and the history that a run records. */

export const applicationId = 'chaos-streams';
export const streamsTopics = { counts: 'counts', sums: 'sums', partitions: 1 } as const;
export const windowMs = 5_000;

/** Each input record is counted under two keys. Neither key follows the partitioning of the input. */
export function keysOf(sequence: number): readonly string[] {
  return [`a${sequence % 5}`, `b${sequence % 7}`];
}

/**
 * Returns the amount that a record adds to the sum of its window. The amounts differ, so a lost record cannot hide a
 * duplicate.
 */
export function amountOf(sequence: number): number {
  return sequence + 1;
}

/** The key of a row in the table of sums. */
export function windowKey(key: string, timestamp: number): string {
  return `${key}@${timestamp - (timestamp % windowMs)}`;
}

export interface InputRecord {
  readonly sequence: number;
  readonly timestamp: number;
}

/** A committed update of a table. */
export interface Update {
  readonly key: string;
  readonly value: number;
  readonly offset: number;
}

/** The input topic and the output topics, read to their ends with read_committed. */
export interface StreamsRecords {
  readonly input: readonly InputRecord[];
  readonly counts: readonly Update[];
  readonly sums: readonly Update[];
}

/** `wipe` is a kill after which the state directory is deleted. `restart` is graceful. */
export type InstanceFault = 'kill' | 'wipe' | 'freeze' | 'restart';

/** Every run has each of these. */
export const requiredFaults: readonly InstanceFault[] = ['kill', 'wipe', 'freeze'];

export interface StreamsHistory {
  /** Undefined if the topics were not read to their ends. */
  readonly records: StreamsRecords | undefined;
  /** The cache merges updates of a key, so a count may grow by more than 1. */
  readonly isCaching: boolean;
  /** Each fault hit an instance that was processing records. `timestamp` uses the same clock as the records. */
  readonly faults: readonly { readonly kind: InstanceFault; readonly timestamp: number }[];
}
