import type { EndOffset, LogDamage } from '../log-types.ts';

/** The batches at the start of a segment file, or all of them. */
export interface SegmentExtent {
  readonly bytes: number;
  readonly endOffset: EndOffset;
  /** The position and the CRC of the last of these batches. */
  readonly lastPosition: number;
  readonly lastCrc: number;
  /** The sums of their last offsets and of their CRCs, if known. See `addToSum`. */
  readonly offsetsSum?: number | undefined;
  readonly crcSum?: number | undefined;
}

/** Kafka's format has no field that ties a segment to its log, so the CRCs of its batches identify it (row 98). */
export interface SegmentFacts {
  /** Recorded before the first batch is written. */
  readonly firstCrc?: number | undefined;
  /** Recorded with the recovery point. Later batches have no gaps, except below `LogFacts.gapsEnd`. */
  readonly extent?: SegmentExtent | undefined;
}

/** All that is known about a log besides its batches. */
export interface LogFacts {
  topic: string;
  partition: number;
  topicId: string;
  /** The id of the log's entries in the journal, in hexadecimal. See `JournalLease`. */
  lease: string;
  startOffset: number;
  /** All batches below this offset are durable in the segments. A crash may have left anything after it. */
  recoveryPoint: EndOffset;
  /** The start offset of each leader epoch. */
  epochs: Record<number, number>;
  /** By base offset. */
  segments: Record<number, SegmentFacts>;
  /** The end of the last append with gaps. Recorded before its batches are written. */
  gapsEnd?: number;
  /** The valid checksums of each snapshot and transaction index, by name. There are two while it is replaced. */
  files: Record<string, readonly number[]>;
  /** No ABORT marker is below this offset. Undefined if there is none below the recovery point. */
  firstAbort?: number;
  /**
   * Transaction markers and tombstones below this offset may have been removed, here or on a leader (row 69). Undefined
   * unless compaction has changed the log.
   */
  removedBelow?: number;
  /** The leader's `removedBelow` when this log was last empty. The log has no record from before those removals. */
  copiedAt?: number;
  /** The offset up to which the cleaner has compacted the log. */
  cleanedTo?: number;
  /** Stays until the log is repaired, so that no later start takes the damage for a torn tail (row 57). */
  damage?: LogDamage;
}

export type LogIdentity = Pick<LogFacts, 'topic' | 'partition' | 'topicId'>;

const tables = ['epochs', 'segments', 'files'] as const;
type Table = (typeof tables)[number];

/** Replaces single fields, and single entries of the tables. Null removes one. */
export type LogChange = {
  [Name in keyof LogFacts]?: Name extends Table
    ? Record<string, LogFacts[Name][keyof LogFacts[Name]] | null>
    : LogFacts[Name] | null;
};

export function emptyFacts({ topic, partition, topicId }: LogIdentity, lease: string): LogFacts {
  return { topic, partition, topicId, lease, startOffset: 0, recoveryPoint: 0, epochs: {}, segments: {}, files: {} };
}

export function applyChange(facts: LogFacts, change: LogChange): void {
  const { epochs, segments, files, ...fields } = change;
  assign(facts, fields);
  for (const table of tables) assign(facts[table], change[table] ?? {});
}

function assign(target: object, values: object): void {
  for (const [key, value] of Object.entries(values)) {
    if (value === null) Reflect.deleteProperty(target, key);
    else Reflect.set(target, key, value);
  }
}

/** The change that has the effect of both. */
export function mergeChanges(first: LogChange, second: LogChange): LogChange {
  const merged = { ...first, ...second };
  for (const table of tables) {
    if (first[table] && second[table]) Reflect.set(merged, table, { ...first[table], ...second[table] });
  }
  return merged;
}

/** The change of a table that removes these entries. */
export function without(keys: Iterable<string | number>): Record<string, null> {
  return Object.fromEntries(Array.from(keys, (key) => [key, null]));
}

/** The keys of a table, in ascending order. */
export function numbersIn(table: Record<number, unknown>): number[] {
  return Object.keys(table)
    .map(Number)
    .sort((a, b) => a - b);
}
