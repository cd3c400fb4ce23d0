import { type HttpServer, isServing, type Readiness, type Route } from '@naru/http';
import { partitionSettings } from '../controller/core/controller-settings.ts';
import { addressOf } from '../metadata/endpoint.ts';
import { emptyImage } from '../metadata/metadata-image.ts';
import { MaintenanceMode } from '../operations/maintenance.ts';
import { maintenanceRoutes, restartRoute } from '../operations/routes.ts';
import { readyPeerCheck } from '../replication/ready-peers.ts';
import type { AdminDependencies } from '../requests/admin/admin-dependencies.ts';
import type { BrokerContext } from './broker-context.ts';
import type { BrokerLinks } from './broker-links.ts';
import type { Cluster } from './cluster.ts';
import { controllerSettings } from './controller.ts';
import type { Replication } from './replication.ts';
import type { ProbeHandler } from './slow-hosts.ts';

const connectTimeoutMs = 1_000;

export function readinessOf({ health, late }: BrokerContext): Readiness {
  return {
    hasStarted: health.phase !== 'starting',
    isReady: late.membership?.self !== undefined,
    conditions: health.conditions.current,
    hasReadyPeer: health.phase === 'running' ? late.hasReadyPeer : undefined,
  };
}

/** Lets brokers ask each other whether they are ready, and returns `probe` with this broker's answer. */
export function shareReadiness(
  context: BrokerContext,
  { publisher }: Cluster,
  { peers }: Replication,
  probe: ProbeHandler,
): ProbeHandler {
  const { config, runtime, late } = context;
  late.hasReadyPeer = readyPeerCheck({ brokerId: config['broker.id'], publisher, peers, timers: runtime.timers });
  return (request) => ({ ...probe(request), isReady: isServing(readinessOf(context)) });
}

/** Responds from the beginning of startup, because a rolling restart must not continue while this broker recovers. */
export function restartCheckOf(context: BrokerContext, links: BrokerLinks): Route {
  const { config, health, late } = context;
  const settings = controllerSettings(config);
  return restartRoute({
    brokerId: config['broker.id'],
    cluster: () => late,
    minIsrOf: (topic) => partitionSettings(topic, late.publisher?.image ?? emptyImage, settings).minInsyncReplicas,
    conditions: () => health.conditions.current,
    announceRestart: () => late.recall?.announce(),
    silentBrokers: () => silentBrokers(context, links),
  });
}

async function silentBrokers({ config, late }: BrokerContext, { runtime }: BrokerLinks): Promise<ReadonlySet<number>> {
  const others = [...(late.publisher?.image.brokers.values() ?? [])].filter(({ id }) => id !== config['broker.id']);
  const silent = others.map(async (broker) => {
    const address = addressOf(broker, config.listening.interBroker);
    if (address === undefined) return [];
    try {
      (await runtime.network.connect(address, { timeoutMs: connectTimeoutMs })).destroy();
      return [];
    } catch {
      return [broker.id];
    }
  });
  return new Set((await Promise.all(silent)).flat());
}

export function prepareMaintenance(
  { runtime, config, logger }: BrokerContext,
  { publisher, membership }: Cluster,
  admin: AdminDependencies,
  http: HttpServer | undefined,
): MaintenanceMode {
  const { clock, timers } = runtime;
  const brokerId = config['broker.id'];
  const mode = new MaintenanceMode({ brokerId, publisher, membership, admin, clock, timers, logger });
  http?.add(maintenanceRoutes(mode));
  return mode;
}
