import type { Row } from '../rows.ts';
import type { Walk } from './key-order.ts';
import type { RowMap } from './row-map.ts';

export type Entry = readonly [key: Buffer, row: Row<Buffer>];

/** The committed rows of a store, or of one part of it. */
export interface CommittedTable {
  get(key: Buffer): Row<Buffer> | undefined;
  /** The first rows of a walk. Fewer than `limit`: there are no more. */
  page(walk: Walk, limit: number): readonly Entry[];
}

/** How much of a changelog partition a store contains. */
export interface ChangelogPosition {
  readonly store: string;
  readonly partition: number;
  /** The next offset to restore. */
  readonly offset: number;
  /** Tells the topic from an earlier one of the same name. */
  readonly topicId: string;
}

/** Says which store a table belongs to. Ids are not used twice. */
export interface TableName {
  readonly id: number;
  readonly store: string;
  readonly part: number | null;
}

/** All that a commit keeps besides rows. */
export interface Checkpoint {
  readonly positions: readonly ChangelogPosition[];
  readonly tables: readonly TableName[];
  readonly numbers: readonly (readonly [store: string, numbers: readonly (readonly [string, number])[]])[];
}

export const emptyCheckpoint: Checkpoint = { positions: [], tables: [], numbers: [] };

/** The committed state of a task. */
export interface Database {
  /** For the hashes of keys in memory. */
  readonly seed: number;
  readonly checkpoint: Checkpoint;
  /** Undefined until a checkpoint lists the table. */
  table(id: number): CommittedTable | undefined;
  /** Writes all or nothing. Creates the tables that are new in the checkpoint and drops those that it lacks. */
  write(checkpoint: Checkpoint, changes: ReadonlyMap<number, RowMap>): void;
  /** Throws the error of an earlier read or write, if there was one. */
  check(): void;
  close(): void;
}
