import { hostname } from 'node:os';
import { Client, RetriableError } from '@naru/client';
import { type Listener, RestServer } from '@naru/http';
import type { Logger } from '@naru/observability';
import { type Address, formatAddress, type Runtime, sleep } from '@naru/runtime';
import { type NodeEdges, PolicyWatch, type RunningNode } from '@naru/service-process';
import { distributedBacking } from '../herder/distributed.ts';
import { Herder } from '../herder/herder.ts';
import type { HerderBasics } from '../herder/parts.ts';
import { standaloneBacking } from '../herder/standalone.ts';
import { Changes, unlessAborted } from '../herder/waiting.ts';
import { serveConditions } from '../rest/conditions.ts';
import { connectorEndpoints } from '../rest/connector-endpoints.ts';
import { routeOf, type Started } from '../rest/dispatch.ts';
import { Loggers } from '../rest/loggers.ts';
import { health, registerHerderMetrics } from '../rest/monitoring.ts';
import { pluginEndpoints } from '../rest/plugin-endpoints.ts';
import { Views } from '../rest/views.ts';
import { workerEndpoints } from '../rest/worker-endpoints.ts';
import { ConfigState } from '../storage/config-state.ts';
import { StatusState } from '../storage/status-state.ts';
import { createWorker } from '../worker/create-worker.ts';
import { connectionOf } from '../worker/task-settings.ts';
import { entriesOf, readConnectorFiles } from './connector-files.ts';
import { defaultPort, type WorkerConfig, type WorkerSettings } from './worker-config.ts';

const leaveTimeoutMs = 3_000;
const retryMs = 1_000;

/** Resolves when the worker has joined its group. The REST API listens earlier, and reports the start at `/health`. */
export async function startWorker(
  runtime: Runtime,
  config: WorkerConfig,
  { logger, logThreshold, metrics }: NodeEdges,
  files: readonly string[],
): Promise<RunningNode> {
  const { settings, properties, written, groupId } = config;
  const { timers, clock, disk } = runtime;
  const worker = await createWorker({ properties: written, groupId, runtime, logger, metrics });
  const connectors = await readConnectorFiles(files, disk, worker);
  const names = settings['rest.host.names'].concat(settings['rest.advertised.host.name'] ?? []);
  const values = { ...settings, 'rest.host.names': names };
  const client = new Client({ 'client.id': 'connect-worker', ...connectionOf(properties), runtime, logger });
  const brokers = { clock, admin: client.admin() };
  const rest = await RestServer.listen({ values, properties, defaultPort, logger, metrics, brokers, timers });
  const { address, ...identity } = advertised(rest.listeners, settings);
  const loggers = new Loggers(logThreshold, clock);
  const failure = new AbortController();
  const fail = (error: Error): void => failure.abort(error);
  const state = { config: new ConfigState(), status: new StatusState(), changes: new Changes() };
  const basics: HerderBasics = { ...identity, ...state, settings, worker, runtime, logger, fail };

  const join = async (): Promise<Started> => {
    const admin = client.admin();
    const { clusterId } = await retrying(runtime, logger, () => admin.describeCluster());
    const backing =
      groupId === undefined
        ? standaloneBacking(basics)
        : await retrying(runtime, logger, () => distributedBacking(basics, config, client, admin));
    await admin.close();
    const herder = new Herder({ ...basics, ...backing });
    await retrying(runtime, logger, async () => {
      await Promise.all([backing.configLog.catchUp(), backing.statusLog.catchUp()]);
      await backing.configLog.write(entriesOf(connectors, state.config));
    });
    state.config.requests = { restart: (restart) => herder.restart(restart), logLevel: (level) => loggers.set(level) };
    await herder.start();
    return { herder, views: new Views(herder), clusterId };
  };

  let ready: Started | undefined;
  const started = unlessAborted(join(), failure.signal);
  const options = { started, timers, timeoutMs: settings['rest.request.timeout.ms'], tls: () => rest.tls };
  rest.add(
    [...workerEndpoints, ...connectorEndpoints, ...pluginEndpoints, ...loggers.endpoints].map((one) =>
      routeOf(one, options),
    ),
  );
  rest.add([{ method: 'GET', path: '/health', isPublic: true, handle: () => health(ready) }]);
  rest.add([{ method: 'GET', path: '/livez', isPublic: true, handle: () => ({ body: 'ok\n' }) }]);
  ready = await started;
  registerHerderMetrics(metrics, ready);
  const policy = new PolicyWatch(client.admin(), groupId === undefined ? [] : storageTopics(settings), timers, logger);
  const conditions = serveConditions(rest, ready, metrics, { ...runtime, logger }, policy);
  const { herder } = ready;
  return {
    clientAddress: address,
    onFailure: (callback) => void state.changes.until(() => false, failure.signal).catch(callback),
    close: async () => {
      for (const part of [conditions, policy]) part.close();
      await Promise.all([rest.close(), herder.close()]);
      await Promise.all([worker.close(), client.close({ timeoutMs: leaveTimeoutMs })]);
    },
  };
}

function storageTopics(settings: WorkerSettings): string[] {
  return (['config', 'offset', 'status'] as const).flatMap((kind) => settings[`${kind}.storage.topic`] ?? []);
}

function advertised(
  listeners: readonly Listener[],
  settings: WorkerSettings,
): { address: Address; workerId: string; url: string } {
  const scheme = settings['rest.advertised.listener'] ?? (listeners[0]?.isEncrypted ? 'https' : 'http');
  const { host, port } = listeners.find(({ isEncrypted }) => isEncrypted === (scheme === 'https')) as Listener;
  const address = {
    host: settings['rest.advertised.host.name'] || (['', '0.0.0.0', '::'].includes(host) ? hostname() : host),
    port: settings['rest.advertised.port'] ?? port,
  };
  const workerId = formatAddress(address);
  return { address, workerId, url: `${scheme}://${workerId}` };
}

/** A worker may be started before its brokers. */
async function retrying<T>({ timers }: Runtime, logger: Logger, work: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof RetriableError)) throw error;
      logger.warn({ reason: error.message }, "waiting for the brokers of 'bootstrap.servers'");
      await sleep(timers, retryMs);
    }
  }
}
