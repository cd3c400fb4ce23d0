import { HttpError } from './http-error.ts';

/** What `/v1/can-restart` is asked about: one node, or all nodes of its kind on its host. */
export type RestartScope = 'node' | 'host';

export function restartScopeOf(query: URLSearchParams): RestartScope {
  const scope = query.get('scope') ?? 'node';
  if (scope === 'node' || scope === 'host') return scope;
  throw new HttpError(400, "scope must be 'node' or 'host'");
}
