import type { Logger, LogThreshold, Metrics } from '@naru/observability';
import type { Address, Runtime } from '@naru/runtime';
import type { ChangePolicy } from './change-guard.ts';
import { healthRoutes, type Readiness } from './health-routes.ts';
import { HttpServer } from './http-server.ts';
import { logLevelRoutes } from './log-level-routes.ts';
import { metricsRoute } from './metrics-route.ts';

export interface NodeEndpoints {
  readonly address: Address;
  readonly logger: Logger;
  /** The level of the logger, if it can be changed at run time. */
  readonly logThreshold: LogThreshold | undefined;
  /** Names by which clients may address this node, besides addresses and local names. */
  readonly ownNames: readonly string[];
  readonly changes?: ChangePolicy;
  readonly metricsTokenFile?: string | undefined;
  readonly protectsNames?: boolean;
  readonly metrics: Metrics;
  readonly readiness: () => Readiness;
}

/**
 * Opens the HTTP port of a node, with routes for metrics, health and the log level. No port is opened if the port
 * number is negative, or in the simulation, which has no HTTP.
 */
export async function serveNodeEndpoints(
  { network, descriptors }: Pick<Runtime, 'network' | 'descriptors'>,
  { logThreshold, metrics, readiness, ...options }: NodeEndpoints,
): Promise<HttpServer | undefined> {
  if (options.address.port < 0 || network.kind === 'simulated') return undefined;
  const http = await HttpServer.listen({ ...options, admit: descriptors?.http.addPort() });
  http.add([metricsRoute(metrics), ...healthRoutes(readiness)]);
  if (logThreshold !== undefined) http.add(logLevelRoutes(logThreshold));
  return http;
}
