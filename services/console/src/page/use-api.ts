import { useLayoutEffect, useState } from 'preact/hooks';
import type { Operation, ResourceType } from '../api-types.ts';
import { get, type Parameters, queryOf, RejectedError, session } from './api.ts';
import { Store, useStore } from './store.ts';

export interface Resource<Data> {
  /** The most recent response. It remains while new parameters are loading and while the broker is unavailable. */
  readonly data?: Data | undefined;
  readonly error?: Error | undefined;
  /** The time of `data`. */
  readonly timeMs?: number | undefined;
}

/** The time of the last response, and whether a request has failed since. */
export const freshness = new Store<{ readonly timeMs?: number; readonly isStale: boolean }>({ isStale: false });

const reloads = new Store(0);

/** Reloads all visible data, for example after a change. */
export const reload = (): void => reloads.set(Date.now());

/** A change needs a moment to reach all brokers, so data is refreshed more often just after one. */
const settling = { durationMs: 2_000, refreshMs: 500 };

/** Loads a route and refreshes it while the page is visible. A null path loads nothing; `refreshMs` 0 loads once. */
export function useApi<Data>(path: string | null, parameters: Parameters = {}, refreshMs = 5_000): Resource<Data> {
  const [state, setState] = useState<Resource<Data> & { readonly path?: string | null }>({});
  const query = queryOf(parameters);
  useLayoutEffect(() => {
    if (path === null) return;
    let request = new AbortController();
    let timer: number | undefined;
    const stop = (): void => {
      request.abort();
      clearTimeout(timer);
    };
    const load = async (): Promise<void> => {
      stop();
      request = new AbortController();
      const { signal } = request;
      try {
        const data = await get<Data>(path + query, {}, signal);
        if (signal.aborted) return;
        setState({ path, data, timeMs: Date.now() });
        freshness.set({ timeMs: Date.now(), isStale: false });
      } catch (error) {
        if (signal.aborted) return;
        const isFinal = error instanceof RejectedError && error.status < 429;
        setState((last) => ({ ...(!isFinal && last.path === path && last), path, error: error as Error }));
        freshness.set({ ...freshness.value, isStale: !(error instanceof RejectedError) });
      }
      const delayMs = Date.now() - reloads.value < settling.durationMs ? settling.refreshMs : refreshMs;
      if (refreshMs > 0) timer = setTimeout(() => whenVisible(load, signal), delayMs);
    };
    void load();
    reloads.listeners.add(load);
    return () => {
      stop();
      reloads.listeners.delete(load);
    };
  }, [path, query, refreshMs]);
  return state.path === path ? state : {};
}

/** Loads a list twice: first as this broker knows it, and then with a flag for the details that need other brokers. */
export function useList<Data>(path: string, parameters: Parameters, flag: string): Resource<Data> {
  const quick = useApi<Data>(path, parameters, 0);
  const isSettled = quick.data !== undefined || quick.error !== undefined;
  const full = useApi<Data>(isSettled ? path + queryOf({ ...parameters, [flag]: true }) : null);
  return full.data === undefined ? { ...quick, error: full.error ?? quick.error } : full;
}

function whenVisible(action: () => void, signal: AbortSignal): void {
  if (document.hidden) document.addEventListener('visibilitychange', action, { once: true, signal });
  else action();
}

const reads: readonly Operation[] = ['read', 'describe', 'describe-configs'];

/**
 * Returns whether the user may perform an operation on a resource, by default the cluster. It only selects the
 * controls to show: the broker authorizes every request.
 */
export function useMay(type: ResourceType = 'cluster', name = ''): (operation: Operation) => boolean {
  const state = useStore(session);
  const { data } = useApi<readonly Operation[]>(type === 'cluster' ? null : 'permissions', { type, name }, 30_000);
  const allowed = (type === 'cluster' ? state?.user?.clusterOperations : data) ?? [];
  return (operation) => allowed.includes(operation) && (state?.isWritable === true || reads.includes(operation));
}
