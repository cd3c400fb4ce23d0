import type { StoreLocation } from '../queries/options.ts';
import type { Query, QueryResult } from '../queries/query.ts';
import type { QuerySource } from '../queries/query-source.ts';
import type { TaskStore } from '../stores/task-state.ts';
import { taskStoreOf } from '../tasks/state-of.ts';
import type { LiveThread } from '../threads/supervisor.ts';
import type { Topology } from '../topology/topology.ts';
import type { ThreadStatus } from '../worker/thread-context.ts';
import { taskGroups } from './plan.ts';
import type { Settings } from './settings.ts';

/** Tracks which thread, or which other instance, hosts each partition of each store. */
export class InstanceStores implements QuerySource {
  readonly stores = new Map<string, TaskStore>();
  readonly #topology: Topology;
  readonly #settings: Settings;
  readonly #threads: () => readonly LiveThread[];
  /** Store → the ids of its tasks, by partition. */
  readonly #tasks = new Map<string, readonly string[]>();
  /** Every query needs them. They hold until a thread reports a new status. */
  readonly #locations = new Map<string, readonly StoreLocation[]>();
  #statuses: readonly ThreadStatus[] = [];

  constructor(topology: Topology, settings: Settings, threads: () => readonly LiveThread[]) {
    this.#topology = topology;
    this.#settings = settings;
    this.#threads = threads;
    for (const name of topology.stores.keys())
      this.stores.set(name, taskStoreOf(topology, name, settings.applicationId));
  }

  /** `counts` maps each topic to its number of partitions. */
  layOut(counts: ReadonlyMap<string, number>): void {
    this.#locations.clear();
    for (const { store } of this.#topology.globals) this.#tasks.set(store, ['global']);
    for (const { id, topics, stores } of taskGroups(this.#topology, this.#settings.applicationId, counts.keys())) {
      const length = Math.max(0, ...topics.map((topic) => counts.get(topic) ?? 0));
      const taskIds = Array.from({ length }, (_, partition) => `${id}_${partition}`);
      for (const store of stores) this.#tasks.set(store, taskIds);
    }
  }

  locations(store: string): readonly StoreLocation[] {
    const threads = this.#threads();
    if (threads.length !== this.#statuses.length || threads.some(({ status }, i) => status !== this.#statuses[i])) {
      this.#statuses = threads.map(({ status }) => status);
      this.#locations.clear();
    }
    if (!this.#locations.has(store)) this.#locations.set(store, this.#locate(store));
    return this.#locations.get(store)!;
  }

  #locate(store: string): readonly StoreLocation[] {
    const statuses = this.#statuses;
    // A range query would silently miss rows if the tasks of one thread were unknown.
    const hasJoined = statuses.filter(({ state, active }) => state === 'running' || active.length > 0);
    if (hasJoined.length < this.#settings.threads) return [];
    const hosts = [...(statuses[0]?.hosts ?? [])];
    return (this.#tasks.get(store) ?? []).map((id, partition) => {
      const isActive = id === 'global' || statuses.some(({ active }) => active.includes(id));
      const isStandby = statuses.some(({ standby }) => standby.includes(id));
      return {
        partition,
        active: isActive ? this.#settings.applicationServer : hosts.find(([, { active }]) => active.has(id))?.[0],
        standbys: hosts.flatMap(([endpoint, { standby }]) => (standby.has(id) ? [endpoint] : [])),
        local: isActive ? 'active' : isStandby ? 'standby' : undefined,
      };
    });
  }

  async run(store: string, query: Query, partition: number): Promise<QueryResult | undefined> {
    const id = this.#tasks.get(store)?.[partition] ?? '';
    const has = ({ status }: LiveThread): boolean =>
      id === 'global' || status.active.includes(id) || status.standby.includes(id);
    // With at-least-once processing, consumers see results before they are committed, so queries do too.
    const { uncommitted = !this.#settings.isExactlyOnce } = query;
    return this.#threads()
      .find(has)
      ?.thread.query(id, { ...query, uncommitted });
  }
}
