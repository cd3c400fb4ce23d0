import type { TaskStore } from '../stores/task-state.ts';
import type { StoreLocation } from './options.ts';
import type { Query, QueryResult } from './query.ts';

/** The interface through which queries access a running application. */
export interface QuerySource {
  /** All stores of the topology, by name. */
  readonly stores: ReadonlyMap<string, TaskStore>;
  /**
   * Returns one entry for each partition of a store, in order, or none before the first assignment. A global store has
   * one entry, which is active on this instance.
   */
  locations(store: string): readonly StoreLocation[];
  /**
   * Calls `runQuery` on the thread that hosts the partition. Returns undefined if the task is not there, or if it is a
   * standby or restoring task and `query.stale` is not set.
   */
  run(store: string, query: Query, partition: number): Promise<QueryResult | undefined>;
}
