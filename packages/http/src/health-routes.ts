import type { Condition } from '@naru/observability';
import { jsonResponse, prefersJson } from './json.ts';
import { withheld } from './metrics-token.ts';
import type { HttpRequest, HttpResponse, Route } from './route-table.ts';

export interface Readiness {
  /** The node has completed startup. */
  readonly hasStarted: boolean;
  /** The node is part of the cluster. */
  readonly isReady: boolean;
  readonly conditions: readonly Condition[];
  /** Whether another node that clients can use instead of this one is ready. */
  readonly hasReadyPeer?: (() => Promise<boolean>) | undefined;
}

export function healthRoutes(readiness: () => Readiness): Route[] {
  // A response proves that the event loop is running. Liveness never depends on other nodes, because restarting this
  // node would not repair them.
  const live = (): HttpResponse => ({ body: 'ok\n' });
  return [
    { method: 'GET', path: '/livez', handle: live },
    { method: 'GET', path: '/healthz', handle: live },
    { method: 'GET', path: '/startupz', handle: (request) => startupPage(request, readiness()) },
    { method: 'GET', path: '/readyz', handle: (request) => readyPage(request, readiness()) },
  ];
}

function startupPage(request: HttpRequest, { hasStarted, conditions }: Readiness): HttpResponse {
  return page(request, { name: 'started', holds: hasStarted, conditions });
}

/**
 * A node with a condition of severity `error` is not ready, so that a rolling restart does not proceed to the next
 * node.
 */
export function isServing({ isReady, conditions }: Readiness): boolean {
  return isReady && conditions.every(({ severity }) => severity !== 'error');
}

/**
 * With `?scope=bootstrap`, a started node fails only while another one is ready. A condition of one node then still
 * stops drains and rollouts, but a condition of all nodes does not leave a load balancer without a target.
 */
async function readyPage(request: HttpRequest, readiness: Readiness): Promise<HttpResponse> {
  const { hasStarted, hasReadyPeer, conditions } = readiness;
  const mayBeNeeded = hasStarted && request.query.get('scope') === 'bootstrap';
  const holds = isServing(readiness) || (mayBeNeeded && (await hasReadyPeer?.()) === false);
  return page(request, { name: 'ready', holds, conditions });
}

interface Check {
  readonly name: string;
  readonly holds: boolean;
  readonly conditions: readonly Condition[];
}

function page({ headers, mayReadNames }: HttpRequest, { name, holds, conditions: all }: Check): HttpResponse {
  const conditions = mayReadNames()
    ? all
    : all.map((each) => ({ name: each.name, severity: each.severity, text: withheld, sinceMs: each.sinceMs }));
  const status = holds ? 200 : 503;
  if (prefersJson(headers)) {
    const reasons = conditions.map(({ sinceMs, ...each }) => ({ ...each, since: new Date(sinceMs).toISOString() }));
    return jsonResponse({ [name]: holds, conditions: reasons }, status);
  }
  const reasons = conditions.map((each) => `${each.severity} ${each.name}: ${each.text}\n`).join('');
  return { status, body: `${holds ? name : `not ${name}`}\n${reasons}` };
}
