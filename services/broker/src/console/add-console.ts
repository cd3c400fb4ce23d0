import { ConfigError } from '@naru/config';
import type { BrokerView, Console } from '@naru/console';
import { HttpError, type HttpServer, jsonResponse, proxyProblem, type Route, TrustedProxies } from '@naru/http';
import type { Runtime } from '@naru/runtime';
import type { Broker } from '../broker.ts';
import { isSecured } from '../config/authorization-config.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { consoleModeOf } from '../config/console-mode.ts';
import { HistoryCollector } from '../observability/history/history-collector.ts';
import { Timeline } from '../observability/timeline/timeline.ts';
import { ConsolePeers, serveRelayed } from './console-peers.ts';
import { consoleSecurityOf } from './console-security.ts';
import { viewOf } from './console-view.ts';

/** Throws a `ConfigError` if `addConsole` could not use the settings. */
export function checkConsole(config: BrokerConfig): void {
  const problem = proxyProblem(config['console.trusted.proxies'] ?? []);
  if (problem !== undefined) throw new ConfigError('console.trusted.proxies', `'console.trusted.proxies': ${problem}`);
  consoleModeOf(config);
}

/**
 * Adds the timeline and the console to the HTTP port of a running broker. The console's code is loaded by its first
 * request. Returns undefined if there is no such port.
 */
export function addConsole(runtime: Runtime, config: BrokerConfig, broker: Broker): Pick<Console, 'close'> | undefined {
  const { http, publisher, consoleParts: parts } = broker;
  if (http === undefined) return undefined;
  const { clock, timers } = runtime;
  const timeline = new Timeline(broker.id, publisher.image, () => clock.wallMs());
  publisher.subscribe(timeline.observe);
  const interBrokerListener = config.listening.interBroker;
  const peers = new ConsolePeers(broker, interBrokerListener);
  const view = viewOf(config, broker, timeline, peers);
  const mode = consoleModeOf(config);
  if (mode.kind !== 'authenticated')
    http.add([timelineRoute(http, view, mode.kind === 'disabled' && isSecured(config))]);
  if (mode.kind === 'disabled') {
    const handle = () => Promise.reject(new HttpError(404, `the console is disabled: ${mode.reason}`));
    http.add(consoleRoutes({ isPublic: true, handle }));
    return peers;
  }
  const listener = mode.kind === 'authenticated' ? mode.listener : undefined;
  const tls = listener === undefined ? undefined : (parts.tls.get(listener) ?? [...parts.tls.values()][0]);
  if (tls !== undefined) http.acceptTls(tls.source);
  if (listener === undefined && isSecured(config)) {
    parts.logger.warn({}, 'the console has no authentication: all clients of metrics.port can read all records');
  }
  const collector = new HistoryCollector({
    ...parts,
    clock,
    timers,
    publisher,
    brokerId: broker.id,
    interBrokerListener,
  });
  let loaded: Promise<Console> | undefined;
  let isClosed = false;
  const load = async (): Promise<Console> => {
    const { Console } = await import('@naru/console');
    const security = listener === undefined ? undefined : consoleSecurityOf(config, broker, listener);
    return new Console(view, { security, hasTls: tls !== undefined, relay: (id, request) => peers.relay(id, request) });
  };
  const current = async (): Promise<Console> => {
    if (isClosed) throw new HttpError(503, 'this broker is stopping: use the console of another broker');
    if (loaded === undefined && !parts.memory.hasRoomForConsole) {
      const fix = "use the console of another broker, and free memory as 'naru doctor' advises";
      throw new HttpError(503, `the heap of this broker has no room for the console: ${fix}`);
    }
    loaded ??= load();
    return loaded;
  };
  const proxies = new TrustedProxies(config['console.trusted.proxies'] ?? []);
  const handle: Route['handle'] = async (request) =>
    (await current()).handle({ ...request, peer: proxies.clientOf(request) });
  if (listener !== undefined) {
    parts.relay.serve = (message) => serveRelayed(message, async (request) => (await current()).handleLocally(request));
    http.add([timelineRoute(http, view, true, handle)]);
  }
  // A page that uses DNS rebinding has no session for its own name, so only an open console restricts the names.
  http.add(consoleRoutes(listener === undefined ? { isPrivate: true, handle } : { isPublic: true, handle }));
  return {
    close: async () => {
      isClosed = true;
      await Promise.all([collector.close(), peers.close()]);
      await (await loaded?.catch(() => undefined))?.close();
    },
  };
}

/** A user receives the timeline from the console, which hides the topics that the user may not describe. */
function timelineRoute(http: HttpServer, view: BrokerView, isProtected: boolean, asUser?: Route['handle']): Route {
  const handle: Route['handle'] = async (request) => {
    const { authorization } = request.headers;
    if (isProtected ? http.hasMetricsToken(authorization) : request.mayReadNames())
      return jsonResponse(await view.timeline());
    if (asUser && authorization !== undefined) return asUser({ ...request, path: '/console/api/timeline' });
    const fix = "send the credentials of a user of the console, admin.token, or the token of 'metrics.token.file'";
    throw new HttpError(401, `the timeline needs authentication: ${fix}`, { 'www-authenticate': 'Bearer' });
  };
  return { method: 'GET', path: '/v1/timeline', isPrivate: !isProtected, handle };
}

function consoleRoutes(route: Omit<Route, 'method' | 'path'>): Route[] {
  return [
    { method: 'GET', path: '/', handle: () => ({ status: 302, headers: { location: '/console' }, body: '' }) },
    ...(['GET', 'POST', 'PUT', 'DELETE'] as const).map((method) => ({ ...route, method, path: '/console/*' })),
  ];
}
