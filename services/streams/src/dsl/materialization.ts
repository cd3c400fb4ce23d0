// Turns the options of operators into stores.
import { TopologyError } from '../errors.ts';
import { StoredTable } from '../operators/table.ts';
import { keyValue } from '../stores/key-value-store.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { versioned } from '../stores/versioned-store.ts';
import { completeSerdes } from './operators.ts';
import type { Logged, StoreOptions, TopicSerdes } from './options.ts';
import type { KnownSerdes } from './origins.ts';

/** Creates a table backed by the named store. Unless `isStored`, it is materialized only if an operator reads it. */
export function storedTable<K, V>(
  store: string,
  serdes: KnownSerdes<K, V>,
  options: StoreOptions,
  isStored = true,
): StoredTable<K, V> {
  const { historyRetention } = options;
  return new StoredTable<K, V>(() => {
    const complete = completeSerdes(`Store ${store}`, serdes);
    return historyRetention === undefined
      ? tableStore(keyValue(store, complete), options)
      : withLogging(versioned(store, complete, { historyRetention }), options);
  }, isStored);
}

/** Applies the options of a table to its store. */
export function tableStore<Store>(
  store: StoreDefinition<string, Store>,
  options: StoreOptions,
): StoreDefinition<string, Store> {
  return { ...withLogging(store, options), isCached: options.caching ?? true };
}

export function withLogging<Store>(
  store: StoreDefinition<string, Store>,
  { logging = true }: Logged,
): StoreDefinition<string, Store> {
  if (typeof logging === 'boolean') return { ...store, isLogged: logging };
  return { ...store, topicConfigs: { ...store.topicConfigs, ...logging } };
}

/**
 * Whether the options request a versioned store. Throws if the store is unnamed, because some tables are then not
 * materialized at all.
 */
export function isVersioned({ store, historyRetention }: StoreOptions): boolean {
  if (historyRetention !== undefined && store === undefined)
    throw new TopologyError("a table with 'historyRetention' needs a name for its store: add the option 'store'");
  return historyRetention !== undefined;
}

/** Whether the options correspond to a `Materialized` in Java, for which some operators consume an additional index. */
export function isMaterialized({
  store,
  key,
  value,
  logging,
  caching,
}: StoreOptions & TopicSerdes<unknown, unknown>): boolean {
  return [store, key, value, logging, caching].some((option) => option !== undefined);
}
