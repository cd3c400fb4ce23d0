import type { TaskStore } from '../stores/task-state.ts';
import type { StoreLocation } from './options.ts';
import type { Query, QueryResult } from './query.ts';

/** What queries need from a running application. */
export interface QuerySource {
  /** All stores of the topology, by name. */
  readonly stores: ReadonlyMap<string, TaskStore>;
  /**
   * One entry for each partition of a store, in their order; none before the first assignment. A global store has one,
   * which is active here.
   */
  locations(store: string): readonly StoreLocation[];
  /**
   * Calls `runQuery` on the thread that has the partition. Undefined if its task is not there, or if it is a standby or
   * restoring and `query.stale` is not set.
   */
  run(store: string, query: Query, partition: number): Promise<QueryResult | undefined>;
}
