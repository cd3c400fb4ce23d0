import type { ConsumedHeader } from '@naru/client';
import type { StoreStorage } from './rows.ts';
import type { StoreSerdes } from './store-codec.ts';
import type { Span } from './timed-keys.ts';

/** The services that a task provides to its stores. */
export interface StoreHost extends StoreStorage {
  /** The name of the store's changelog topic. */
  readonly changelogTopic: string;
  /** The record that is being processed. */
  current(): CurrentRecord;
  /** Writes a change into the changelog topic. Null deletes the key. */
  logChange(change: StoreChange): void;
  /** Reports that a write was ignored, or that a join has missed a row, because its time has expired. @internal */
  readonly onExpired?: (() => void) | undefined;
  /** Set if the store may merge the updates of a key until it is flushed. */
  readonly cache?: CacheHost | undefined;
  /** Set if a join of tables reads the store's windows. @internal */
  readonly joins?: JoinHost | undefined;
}

/** The services that a task provides to a store whose windows are joined. */
export interface JoinHost {
  /** The stores in `joinedWith`. An element is undefined if the progress of that side is unknown. */
  stores(): readonly (JoinedStore | undefined)[];
  /** Makes the task flush its caches before its next record. */
  requestFlush(): void;
}

/** A store from which the updates of windows reach a join. */
export interface JoinedStore {
  readonly retention?: number;
  /**
   * Returns a span that contains the windows of this store that may still cause an update. `retention` is that of the
   * caller, and so is at least the size of a window plus its grace period.
   */
  pendingWindows(retention: number): Span;
}

/** The services that a task provides to a record cache. */
export interface CacheHost {
  /** The size of all caches of the task. */
  readonly total: { bytes: number };
  /** The seed for hashing keys. */
  readonly seed: number;
  /** Makes an earlier record the current one during a call. */
  as(record: CurrentRecord, call: () => void): void;
}

/** The origin of the record that is being processed, with its current timestamp and headers. */
export interface CurrentRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: bigint;
  readonly timestamp: number;
  readonly headers: readonly ConsumedHeader[];
}

/** A change of a store as a record of its changelog topic. */
export interface StoreChange {
  readonly key: Buffer;
  readonly value: Buffer | null;
  /** Default: the wall clock. */
  readonly timestamp?: number;
  readonly headers?: [name: string, value: Uint8Array][];
}

/** A record that was read from a changelog topic. */
export interface RestoredChange {
  readonly key: Buffer;
  readonly value: Buffer | null;
  readonly timestamp: number;
  readonly headers?: readonly ConsumedHeader[] | undefined;
}

/** A store that can be restored from its changelog topic. */
export interface RestorableStore {
  restore(change: RestoredChange): void;
}

/** The kinds of queryable stores. */
export type StoreKind = 'key-value' | 'versioned' | 'window' | 'session';

/** The tolerance of a store for records that are out of order. Times are in milliseconds. */
export interface Timing {
  /** A record that is late by at most this time has the same effect as a punctual record. */
  readonly grace: number;
}

/** The definition of a store. Each task opens its own instance. */
export interface StoreDefinition<Name extends string = string, Store = unknown> {
  readonly name: Name;
  /** Settings of the changelog topic. */
  readonly topicConfigs: Readonly<Record<string, string | number>>;
  /** @internal For how much stream time the changelog keeps a change, unless `retention.ms` is set. */
  readonly changelogRetention?: number | undefined;
  /** If false, the store has no changelog topic, and its rows are lost when its task migrates. Default: true. */
  readonly isLogged?: boolean | undefined;
  /** Merges the updates of a key until the next commit. Default: true for tables, false for stores of processors. */
  readonly isCached?: boolean | undefined;
  /** @internal Set if the store is a `ScannableStore`. */
  readonly queryable?: { readonly kind: StoreKind; readonly serdes: StoreSerdes<unknown, unknown> } | undefined;
  /** @internal Set if the rows expire by stream time. */
  readonly timing?: Timing | undefined;
  /** @internal The stores whose updates make a join read the windows of this store. */
  readonly joinedWith?: ReadonlySet<string> | undefined;
  /** Called for each task. */
  open(host: StoreHost): Store;
}

/** The stores of a list of definitions, by name. */
export type OpenedStores<Definitions extends readonly StoreDefinition[]> = {
  readonly [D in Definitions[number] as D['name']]: D extends StoreDefinition<string, infer Store> ? Store : never;
};
