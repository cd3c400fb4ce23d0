import type { Console } from '@naru/console';
import { HttpError, jsonResponse, type Route } from '@naru/http';
import type { Runtime } from '@naru/runtime';
import type { Broker } from '../broker.ts';
import { isSecured } from '../config/authorization-config.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { HistoryCollector } from '../observability/history/history-collector.ts';
import { Timeline } from '../observability/timeline/timeline.ts';
import { consoleModeOf } from './console-mode.ts';
import { consoleSecurityOf } from './console-security.ts';
import { viewOf } from './console-view.ts';

/**
 * Adds the timeline and the console to the HTTP port of a running broker. The console's code is loaded by its first
 * request. Returns undefined if the console is disabled.
 */
export function addConsole(runtime: Runtime, config: BrokerConfig, broker: Broker): Pick<Console, 'close'> | undefined {
  const { http, publisher, consoleParts: parts } = broker;
  if (http === undefined) return undefined;
  const { clock, timers } = runtime;
  const timeline = new Timeline(broker.id, publisher.image, () => clock.wallMs());
  publisher.subscribe(timeline.observe);
  const view = viewOf(config, broker, timeline);
  http.add([{ method: 'GET', path: '/v1/timeline', isPrivate: true, handle: () => jsonResponse(view.timeline()) }]);
  const mode = consoleModeOf(config);
  if (mode.kind === 'disabled') {
    const handle = () => Promise.reject(new HttpError(404, `the console is disabled: ${mode.reason}`));
    http.add(consoleRoutes({ isPublic: true, handle }));
    return undefined;
  }
  const listener = mode.kind === 'authenticated' ? mode.listener : undefined;
  const tls = listener === undefined ? undefined : (parts.tls.get(listener) ?? [...parts.tls.values()][0]);
  if (tls !== undefined) http.acceptTls(tls.source);
  if (listener === undefined && isSecured(config)) {
    parts.logger.warn({}, 'the console has no authentication: all clients of metrics.port can read all records');
  }
  const interBrokerListener = config.listening.interBroker;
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
    return new Console(view, { security, hasTls: tls !== undefined });
  };
  const handle: Route['handle'] = async (request) => {
    if (isClosed) throw new HttpError(503, 'this broker is stopping: use the console of another broker');
    loaded ??= load();
    return (await loaded).handle(request);
  };
  // A page that uses DNS rebinding has no session for its own name, so only an open console restricts the names.
  http.add(consoleRoutes(listener === undefined ? { isPrivate: true, handle } : { isPublic: true, handle }));
  return {
    close: async () => {
      isClosed = true;
      await collector.close();
      await (await loaded?.catch(() => undefined))?.close();
    },
  };
}

function consoleRoutes(route: Omit<Route, 'method' | 'path'>): Route[] {
  return [
    { method: 'GET', path: '/', handle: () => ({ status: 302, headers: { location: '/console' }, body: '' }) },
    ...(['GET', 'POST', 'PUT', 'DELETE'] as const).map((method) => ({ ...route, method, path: '/console/*' })),
  ];
}
