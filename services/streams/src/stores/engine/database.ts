import type { Row } from '../rows.ts';
import type { Walk } from './key-order.ts';
import type { RowMap } from './row-map.ts';

export type Entry = readonly [key: Buffer, row: Row<Buffer>];

/** The committed rows of a store, or of one part of it. */
export interface CommittedTable {
  get(key: Buffer): Row<Buffer> | undefined;
  /** Returns the first rows of a traversal. Fewer than `limit` rows means that there are no more. */
  page(walk: Walk, limit: number): readonly Entry[];
}

/** How much of a changelog partition a store contains. */
export interface ChangelogPosition {
  readonly store: string;
  readonly partition: number;
  /** The next offset to restore. */
  readonly offset: number;
  /** Distinguishes the topic from an earlier topic with the same name. */
  readonly topicId: string;
  /** A restored cluster has the same topic ids, but other records after its point. Earlier releases omit this id. */
  readonly clusterId?: string | undefined;
  /** The wall-clock time at which the store was last known to lack no record of the changelog. */
  readonly completeAtMs?: number | undefined;
  /** True if the offset is that of the marker of the task's own transaction, and so cannot hold a change. */
  readonly isAtMarker?: boolean | undefined;
}

/** Identifies the store that a table belongs to. Ids are never reused. */
export interface TableName {
  readonly id: number;
  readonly store: string;
  readonly part: number | null;
}

/** The metadata that a commit stores together with the rows. */
export interface Checkpoint {
  readonly positions: readonly ChangelogPosition[];
  readonly tables: readonly TableName[];
  readonly numbers: readonly (readonly [store: string, numbers: readonly (readonly [string, number])[]])[];
}

export const emptyCheckpoint: Checkpoint = { positions: [], tables: [], numbers: [] };

/** The committed state of a task. */
export interface Database {
  /** The seed for hashing keys in memory. */
  readonly seed: number;
  readonly checkpoint: Checkpoint;
  /** Undefined until a checkpoint lists the table. */
  table(id: number): CommittedTable | undefined;
  /** Writes atomically. Creates the tables that are new in the checkpoint, and drops those that it no longer lists. */
  write(checkpoint: Checkpoint, changes: ReadonlyMap<number, RowMap>): void;
  /** Throws the error of an earlier read or write, if there was one. */
  check(): void;
  close(): void;
}
