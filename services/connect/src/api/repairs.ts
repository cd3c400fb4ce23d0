import { shellWord } from './shell-word.ts';

/**
 * Announces that the tables of a topic are copied again. The records from `start` on, applied to an empty table, give
 * the right copy as soon as every partition has reached `end`.
 */
export interface Repair {
  /** The topic as sinks read it. */
  readonly topic: string;
  /** Distinguishes the topic from another one of the same name. */
  readonly topicId?: string | undefined;
  /** Grows with each repair of the topic. A higher id supersedes a repair that has not ended. */
  readonly id: number;
  /** The source connector. */
  readonly connector: string;
  /** The tables of the source. */
  readonly tables: readonly string[];
  /** The first offset of each partition. A partition that is not listed starts at 0. */
  readonly start: readonly number[];
  /** The offsets before which all rows have been written. Undefined while the source still reads them. */
  readonly end?: readonly number[] | undefined;
  /** Set unless an operator has asked for the repair. A sink must then not delete rows that it may not own. */
  readonly isAutomatic?: true | undefined;
  /** Set if another connector writes the topic too. A sink must then neither skip records nor delete rows. */
  readonly isShared?: true | undefined;
  /** The last repair of the topic before which rows may have vanished without events, or 0. The default is `id`. */
  readonly removalId?: number | undefined;
}

/** Why a source repairs a table by itself: `rows` may have vanished without events, or only their `values` differ. */
export type RepairCause = 'rows' | 'values';

/** An operator's request to copy a table again. */
export interface RepairRequest {
  /** The field `table` of a source partition, or the empty string if the connector has no such partition. */
  readonly table: string;
  /** Whether the operator has asked for all tables. */
  readonly isOfAll: boolean;
}

/** Lets a source of tables repair their copies. Topics have the names that the source gives to its records. */
export interface SourceRepairs {
  /** The requests that were open when the task started. A new request restarts the task. */
  readonly requests: readonly RepairRequest[];
  /** Whether the worker writes records and offsets in transactions, so that a restart repeats no record. */
  readonly isExactlyOnce: boolean;
  /** Stores the yielded offsets, from which the repairs must follow, and then deletes the requests. */
  accept(requests: readonly RepairRequest[]): Promise<void>;
  /** Returns the name of a topic after the transforms, or undefined if it can depend on the record. */
  routeOf(topic: string): string | undefined;
  /** Whether records have ever been written to the topic. */
  hasRecords(topic: string): Promise<boolean>;
  /**
   * Stores the yielded offsets, and announces that all rows follow. It warns and returns undefined if it cannot, or if
   * `isPartial` says that the topic also has the rows of other tables. An operator's repair has no `cause`.
   */
  begin(
    topic: string,
    tables: readonly string[],
    isPartial?: boolean,
    cause?: RepairCause,
  ): Promise<Repair | undefined>;
  /** Returns the other connectors that have claimed something, and replaces them if `isTaken` is set. @internal */
  otherOwners?(resource: string, isTaken: boolean): Promise<string[]>;
  /** Stores the yielded offsets, and announces that all rows are written. The call may be repeated. */
  end(repair: Repair): Promise<void>;
  /** Warns that the topic lacks a record, until its next repair begins. */
  noteSkipped(topic: string): void;
  /** Warns in the same way of a value that its representation has changed. Unlike above, the topic is a routed one. */
  noteChanged(loss: { readonly topic: string; readonly problem: string; readonly setting?: string | undefined }): void;
}

/** Returns the shell command that repairs tables or topics of a connector, by default all of them. */
export function repairCommand(connector: string, tables: readonly string[] = []): string {
  return ['naru repair', ...[connector, ...tables].map(shellWord)].join(' ');
}
