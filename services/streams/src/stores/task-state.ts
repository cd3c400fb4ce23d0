import type { ChangelogPosition } from './engine/database.ts';
import type { TaskStorage } from './engine/task-storage.ts';
import type { StoreStorage } from './rows.ts';
import type {
  CurrentRecord,
  JoinedStore,
  JoinHost,
  RestorableStore,
  RestoredChange,
  StoreChange,
  StoreDefinition,
} from './store-definition.ts';

export type { ChangelogPosition };

/** A store of a task. */
export interface TaskStore {
  readonly definition: StoreDefinition;
  /** This name is passed to serdes, so it exists even if logging is disabled. */
  readonly changelogTopic: string;
}

export interface TaskStateOptions {
  /** In topological order. */
  readonly stores: readonly TaskStore[];
  readonly storage: TaskStorage;
  /** If false, the record cache is disabled for all stores. */
  readonly isCaching: boolean;
}

/** The services that an active task provides to its stores. */
export interface ActiveHost {
  current(): CurrentRecord;
  /** Not called for stores with `isLogged: false`. */
  logChange(store: string, change: StoreChange): void;
  /** Reports that a store has ignored a write or missed a row because its time has expired. */
  onExpired?(store: string): void;
  /** Makes an earlier record the current one during a call, in which a cache forwards that record's update. */
  as(record: CurrentRecord, call: () => void): void;
}

type OpenStore = RestorableStore & { flushSteps?(): Iterable<void>; flush?(): void; deleteExpired?(): void };

/** All stores of one active, standby or global task. */
export class TaskState {
  /** True if a store needs a flush before the next record. */
  isFlushDue = false;
  readonly #options: TaskStateOptions;
  readonly #stores = new Map<string, OpenStore>();
  readonly #committedStores = new Map<string, unknown>();
  readonly #cache = { bytes: 0 };
  #host: ActiveHost | undefined;

  constructor(options: TaskStateOptions) {
    this.#options = options;
    const { storage } = options;
    // Stores that were removed from the topology would use space and count as progress. Their changelogs remain.
    for (const { store } of storage.positions) if (this.describe(store) === undefined) storage.forget(store);
    this.#openAll();
  }

  /** The size of the updates that have not been flushed. */
  get cacheBytes(): number {
    return this.#cache.bytes;
  }

  /** The size of the changes that have not been committed. */
  get uncommittedBytes(): number {
    return this.#options.storage.uncommittedBytes;
  }

  /** Makes the task active, so that its stores become writable. */
  attach(host: ActiveHost): void {
    this.#host = host;
  }

  describe(name: string): TaskStore | undefined {
    return this.#options.stores.find(({ definition }) => definition.name === name);
  }

  /** Undefined if the task has no such store. */
  store(name: string): unknown {
    return this.#stores.get(name);
  }

  /** Returns a store as of the last commit. Read it immediately. */
  committedStore(name: string): unknown {
    const store = this.describe(name);
    if (store !== undefined && !this.#committedStores.has(name))
      this.#committedStores.set(name, this.#open(store, this.#options.storage.committed(name)));
    return this.#committedStores.get(name);
  }

  /** Applies a record of the changelog. The bytes are copied. */
  restore(store: string, change: RestoredChange): void {
    const opened = this.#stores.get(store);
    if (opened === undefined) throw new RangeError(`the task has no store ${store}`);
    opened.restore(change);
  }

  /**
   * Sends cached updates to the changelogs and to the children of their tables. It returns early if `isBlocked` after a
   * store, because a join must receive the updates of one table before it can see those of the next.
   */
  *flushSteps(isBlocked?: () => boolean): Generator<void> {
    // The last round finds all caches empty, so it also logs the updates that a cache has sent to an earlier store.
    for (let isLast = false; !isLast; ) {
      isLast = this.#cache.bytes === 0;
      for (const store of this.#stores.values()) {
        yield* store.flushSteps?.() ?? [];
        store.flush?.();
        if (isBlocked?.()) return;
      }
    }
    for (const store of this.#stores.values()) store.deleteExpired?.();
    this.isFlushDue = false;
    this.#options.storage.check();
  }

  flush(): void {
    for (const _ of this.flushSteps());
  }

  /** The next offset of the changelog, as committed. */
  position(store: string, partition = 0): Omit<ChangelogPosition, 'store' | 'partition'> | undefined {
    const found = this.#options.storage.positions.find((one) => one.store === store && one.partition === partition);
    if (found === undefined) return undefined;
    const { store: _store, partition: _partition, ...position } = found;
    return position;
  }

  /**
   * Persists all changes together with these positions. Other positions are unchanged. Call it after the offsets were
   * committed, and process no record between `flush` and this call.
   */
  commit(positions: readonly ChangelogPosition[]): void {
    if (this.#cache.bytes > 0) throw new Error('the state of a task must be flushed before it is committed');
    this.#committedStores.clear();
    this.#options.storage.commit(positions);
  }

  /**
   * Deletes the rows and positions of these stores, or of all. Stores that `store` returned earlier must no longer be
   * used.
   */
  wipe(stores?: readonly string[]): void {
    const { storage } = this.#options;
    if (stores === undefined) storage.wipe();
    else {
      for (const store of stores) storage.forget(store);
      storage.commit([]);
    }
    this.#committedStores.clear();
    this.#cache.bytes = 0;
    this.#openAll();
  }

  /** Discards uncommitted changes and closes the storage. */
  close(): void {
    this.#host = undefined;
    this.#cache.bytes = 0;
    this.#options.storage.close();
  }

  #openAll(): void {
    const { stores, storage } = this.#options;
    for (const store of stores)
      this.#stores.set(store.definition.name, this.#open(store, storage.of(store.definition.name)));
  }

  #joinHost(names: ReadonlySet<string>): JoinHost {
    return {
      stores: () => Array.from(names, (name) => this.store(name) as JoinedStore | undefined),
      requestFlush: () => {
        this.isFlushDue = true;
      },
    };
  }

  #open({ definition, changelogTopic }: TaskStore, storage: StoreStorage): OpenStore {
    const { name, isLogged = true, isCached = false, joinedWith } = definition;
    const active = (): ActiveHost => {
      if (this.#host === undefined) throw new TypeError(`the store ${name} is read-only here: its task is not active`);
      return this.#host;
    };
    const as: ActiveHost['as'] = (record, call) => active().as(record, call);
    return definition.open({
      ...storage,
      changelogTopic,
      cache:
        isCached && this.#options.isCaching ? { total: this.#cache, seed: this.#options.storage.seed, as } : undefined,
      joins: joinedWith?.size ? this.#joinHost(joinedWith) : undefined,
      current: () => active().current(),
      onExpired: () => active().onExpired?.(name),
      logChange: isLogged ? (change) => active().logChange(name, change) : () => {},
    }) as OpenStore;
  }
}
