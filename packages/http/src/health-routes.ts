import type { Condition } from '@naru/observability';
import { jsonResponse, prefersJson } from './json.ts';
import type { HttpRequest, HttpResponse, Route } from './route-table.ts';

export interface Readiness {
  /** The node has completed startup. */
  readonly hasStarted: boolean;
  /** The node is part of the cluster. */
  readonly isReady: boolean;
  readonly conditions: readonly Condition[];
}

export function healthRoutes(readiness: (request: HttpRequest) => Readiness): Route[] {
  // A response proves that the event loop is running. Liveness never depends on other nodes, because restarting this
  // node would not repair them.
  const live = (): HttpResponse => ({ body: 'ok\n' });
  return [
    { method: 'GET', path: '/livez', handle: live },
    { method: 'GET', path: '/healthz', handle: live },
    { method: 'GET', path: '/startupz', handle: (request) => startupPage(request, readiness(request)) },
    { method: 'GET', path: '/readyz', handle: (request) => readyPage(request, readiness(request)) },
  ];
}

function startupPage(request: HttpRequest, { hasStarted, conditions }: Readiness): HttpResponse {
  return page(request, { name: 'started', holds: hasStarted, conditions });
}

/**
 * A node with a condition of severity `error` is not ready, so that a rolling restart does not proceed to the next
 * node.
 */
function readyPage(request: HttpRequest, { isReady, conditions }: Readiness): HttpResponse {
  const serves = isReady && conditions.every(({ severity }) => severity !== 'error');
  return page(request, { name: 'ready', holds: serves, conditions });
}

interface Check {
  readonly name: string;
  readonly holds: boolean;
  readonly conditions: readonly Condition[];
}

function page({ headers }: HttpRequest, { name, holds, conditions }: Check): HttpResponse {
  const status = holds ? 200 : 503;
  if (prefersJson(headers)) {
    const reasons = conditions.map(({ sinceMs, ...each }) => ({ ...each, since: new Date(sinceMs).toISOString() }));
    return jsonResponse({ [name]: holds, conditions: reasons }, status);
  }
  const reasons = conditions.map((each) => `${each.severity} ${each.name}: ${each.text}\n`).join('');
  return { status, body: `${holds ? name : `not ${name}`}\n${reasons}` };
}
