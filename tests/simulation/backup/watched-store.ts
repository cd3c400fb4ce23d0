import { type ObjectStore, objectStoreOf, type Runtime } from '@naru/runtime';

export interface StoreWatcher {
  /** Whether the node now reaches another store at the same URL, as with a wrong endpoint or mount. */
  isMisdirected?(): boolean;
  onChange?(method: 'put' | 'delete', key: string, sizeBytes?: number): void;
  /** Points are left out, because their ranges extend beyond their ends. */
  onRange?(sizeBytes: number): void;
}

export const wrongStoreUrl = 's3://elsewhere';

/** The node also gets tiny pages and caches. */
export function withWatchedStore(runtime: Runtime, watcher: StoreWatcher): Runtime {
  const openObjectStore = (url: string): ObjectStore => {
    const [right, wrong] = [objectStoreOf(runtime, url), objectStoreOf(runtime, wrongStoreUrl)];
    const current = (): ObjectStore => (watcher.isMisdirected?.() ? wrong : right);
    return {
      url: right.url,
      prepare: () => current().prepare(),
      get: (key, range) => {
        if (range !== undefined && !key.includes('/points/')) watcher.onRange?.(range.length);
        return current().get(key, range);
      },
      list: (prefix, afterKey) => current().list(prefix, afterKey),
      put: (key, bytes) => {
        watcher.onChange?.('put', key, bytes.length);
        return current().put(key, bytes);
      },
      delete: (key) => {
        watcher.onChange?.('delete', key);
        return current().delete(key);
      },
      close: () => {
        right.close();
        wrong.close();
      },
    };
  };
  return { ...runtime, openObjectStore, hasTinyLimits: true };
}

export function replaceObjects(target: Map<string, Buffer>, objects: Iterable<readonly [string, Buffer]>): void {
  target.clear();
  for (const [key, bytes] of objects) target.set(key, bytes);
}
