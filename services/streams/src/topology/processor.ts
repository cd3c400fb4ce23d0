import type { Duration } from '../duration.ts';
import type { StreamRecord } from '../record.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';

/** A result, or a promise of it. */
export type Awaitable<T> = T | Promise<T>;

/** The place from which a record was read. */
export interface RecordOrigin {
  readonly topic: string;
  readonly partition: number;
  readonly offset: bigint;
}

/** Handles the records of one node of a topology. Each task has its own. */
export interface Processor<K, V> {
  /** May be `async`: then the task waits for its promise. Otherwise the next record follows at once. */
  process(record: StreamRecord<K, V>): void;
  /** Called when the task is closed. */
  close?(): void;
}

/** What a processor can reach. `forward` may be taken out of it: `({ forward }) => …`. */
export interface ProcessorContext<K = unknown, V = unknown, Stores = Record<never, never>> {
  readonly applicationId: string;
  /** The sub-topology and the partition: `0_3`. */
  readonly taskId: string;
  /** Aborts when the task is closed, for example because another instance takes it. */
  readonly signal: AbortSignal;
  /** Numbers that are committed with the offsets. @internal */
  readonly metadata: Map<string, number>;
  /** Passes a record to all children, or to the one with this name. */
  forward(record: StreamRecord<K, V>, child?: string): void;
  /** A store that the processor was declared with, by its name or definition. */
  store<Name extends keyof Stores>(name: Name): Stores[Name];
  /** A store by its definition. */
  store<Store>(definition: StoreDefinition<string, Store>): Store;
  /**
   * Calls a function again and again with the time of a clock. The `stream-time` only goes on with records, and its
   * first call comes with the first one; that of the `wall-clock` comes after one interval.
   */
  schedule(interval: Duration, clock: 'stream-time' | 'wall-clock', call: (time: number) => void): Schedule;
  /** Counts a record that is left out on purpose. */
  drop(): void;
  /** Where the record that is being processed was read; undefined in a scheduled function. */
  origin(): RecordOrigin | undefined;
  /** The highest time of the task's records so far; -1 before the first one. */
  streamTime(): number;
  /** Milliseconds since the epoch. In a test, the time of the driver. */
  wallClockTime(): number;
  /** Asks for a commit soon after this record. */
  commit(): void;
}

/** A function that is called again and again. */
export interface Schedule {
  /** Ends the calls. */
  cancel(): void;
}

/** Creates the processor of a task. */
export type ProcessorSupplier<KIn, VIn, KOut, VOut, Stores = Record<never, never>> = (
  context: ProcessorContext<KOut, VOut, Stores>,
) => Processor<KIn, VIn>;

/** Also true for the promises of libraries and of other realms, such as those of Jest. */
export function isPromise<T>(result: Awaitable<T>): result is Promise<T> {
  return typeof result === 'object' && result !== null && typeof (result as Promise<T>).then === 'function';
}
