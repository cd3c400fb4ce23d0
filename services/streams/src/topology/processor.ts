import type { Duration } from '../duration.ts';
import type { StreamRecord } from '../record.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';

export { type Awaitable, isPromise } from '../awaitable.ts';

/** The topic, partition and offset from which a record was read. */
export interface RecordOrigin {
  readonly topic: string;
  readonly partition: number;
  readonly offset: bigint;
}

/** Processes the records of one node of a topology. Each task has its own instance. */
export interface Processor<K, V> {
  /** Processes a record. If it is `async`, the task waits for its promise. */
  process(record: StreamRecord<K, V>): void;
  /** Called when the task is closed. */
  close?(): void;
}

/** The interface between a processor and its task. `forward` may be destructured: `({ forward }) => …`. */
export interface ProcessorContext<K = unknown, V = unknown, Stores = Record<never, never>> {
  readonly applicationId: string;
  /** The sub-topology and the partition: `0_3`. */
  readonly taskId: string;
  /** Aborted when the task is closed, for example because it migrates to another instance. */
  readonly signal: AbortSignal;
  /** Numbers that are committed with the offsets. @internal */
  readonly metadata: Map<string, number>;
  /** Whether the processor's table may hold back updates in its cache. @internal */
  mayMergeUpdates?(): boolean;
  /** Runs work for an earlier, buffered record, so that its failure does not skip the current one. @internal */
  forBuffered?(record: StreamRecord<unknown, unknown>, work: () => void): void;
  /** Forwards a record to all children, or to the named child. */
  forward(record: StreamRecord<K, V>, child?: string): void;
  /** Returns a store that is connected to the processor, by name or definition. */
  store<Name extends keyof Stores>(name: Name): Stores[Name];
  /** Returns a store by its definition. */
  store<Store>(definition: StoreDefinition<string, Store>): Store;
  /**
   * Schedules a periodic function (a punctuation), which receives the current time of the clock. With `stream-time`,
   * which advances only when records arrive, the first call follows the first record. With `wall-clock`, the first call
   * occurs after one interval.
   */
  schedule(interval: Duration, clock: 'stream-time' | 'wall-clock', call: (time: number) => void): Schedule;
  /** Counts the current record as dropped, and logs it with the reason. */
  drop(reason?: string): void;
  /** Returns the origin of the current record, or undefined in a scheduled function. */
  origin(): RecordOrigin | undefined;
  /** Returns the highest timestamp of the task's records so far, or -1 before the first record. */
  streamTime(): number;
  /** Returns the time in milliseconds since the epoch. In a test, this is the driver's time. */
  wallClockTime(): number;
  /** Requests a commit soon after the current record. */
  commit(): void;
}

/** A handle to a scheduled function. */
export interface Schedule {
  /** Cancels all further calls. */
  cancel(): void;
}

/** Creates the processor of a task. */
export type ProcessorSupplier<KIn, VIn, KOut, VOut, Stores = Record<never, never>> = (
  context: ProcessorContext<KOut, VOut, Stores>,
) => Processor<KIn, VIn>;
