import { ownBytes } from '../record.ts';
import { InvalidQueryError } from './errors.ts';
import type { PageRequest, QueriedRow, QueryOptions, StoreLocation, StoreView } from './options.ts';
import { QueriedStore } from './queried-store.ts';
import type { QuerySource } from './query-source.ts';

/** A view remains valid across rebalances, because each call looks up the locations of the partitions. */
export function storeView<K, V>(source: QuerySource, name: string, options: QueryOptions = {}): StoreView<K, V> {
  const store = new QueriedStore<K, V>(source, name);
  const check = (key: K, wantsWindows: boolean): void => {
    if (key === undefined) throw new InvalidQueryError('the key is undefined');
    if (store.hasWindows !== wantsWindows)
      throw new InvalidQueryError(`${name} is a ${store.kind} store: read it with ${wantsWindows ? 'get' : 'fetch'}()`);
  };
  const row = async (key: K, asOf?: number): Promise<QueriedRow<K, V> | undefined> => {
    check(key, false);
    return (await store.page({ key, asOf }, options)).rows[0];
  };
  async function* rows(request: PageRequest<K>, isFetch = false): AsyncIterable<QueriedRow<K, V>> {
    if (isFetch) check(request.key as K, true);
    let after: string | undefined;
    do {
      const page = await store.page({ ...request, after }, options);
      // `yield*` would wrap each row in further promises.
      for (const one of page.rows) yield one;
      after = page.next;
    } while (after !== undefined);
  }
  // The rows are read later, when the caller may have changed its request.
  const range = (request: PageRequest<K> = {}) =>
    rows({ ...request, from: ownBytes(request.from), to: ownBytes(request.to) });
  return {
    row,
    get: async (key, asOf) => (await row(key, asOf))?.value,
    range,
    all: range,
    fetch: (key, times) => rows({ ...times, key }, true) as ReturnType<StoreView<K, V>['fetch']>,
    page: (request = {}) => store.page(request, options),
  };
}

/** Returns the partition of a key under the default partitioner, and the instances that host it. */
export function metadataForKey(source: QuerySource, store: string, key: unknown): StoreLocation {
  return new QueriedStore(source, store).locationOf(key);
}
