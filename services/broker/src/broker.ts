import { type HttpServer, type Route, serveNodeEndpoints } from '@naru/http';
import {
  type Condition,
  type Logger,
  type LogThreshold,
  Metrics,
  type Notice,
  silentLogger,
} from '@naru/observability';
import type { Address, Runtime } from '@naru/runtime';
import type { ProcessLoad } from '@naru/service-process';
import { isSecured } from './config/authorization-config.ts';
import type { BrokerConfig } from './config/broker-config.ts';
import { DynamicConfig } from './config/dynamic-config.ts';
import type { ConsoleParts } from './console/console-parts.ts';
import type { Controller } from './controller/controller.ts';
import type { GroupCoordinator } from './groups/coordinator/group-coordinator.ts';
import { type Endpoint, formatEndpointUri } from './metadata/endpoint.ts';
import type { MetadataPublisher } from './metadata/metadata-publisher.ts';
import type { Member } from './metadata/partition-state.ts';
import { ProducerIds } from './metadata/producer-ids.ts';
import { BrokerHealth } from './observability/broker-conditions.ts';
import { inspectBroker } from './observability/conditions/inspections.ts';
import { registerBrokerState, registerMetrics } from './observability/metrics/index.ts';
import type { MaintenanceMode } from './operations/maintenance.ts';
import { CheckedClock } from './replication/checked-clock.ts';
import type { ReplicaManager } from './replication/replica-manager.ts';
import { returnConsumers } from './replication/return-consumers.ts';
import { verifiedRpc } from './replication/verified-rpc.ts';
import { leaveGracefully } from './requests/admin/controlled-shutdown.ts';
import type { ScheduleCoordinator } from './schedules/schedule-coordinator.ts';
import type { ShareLeader } from './shares/share-leader.ts';
import { changePolicyOf, openAuditLog } from './start/audit.ts';
import { type ClientRules, clientRulesOf } from './start/authorizer.ts';
import { prepareBackup } from './start/backup.ts';
import { type BrokerContext, Failure } from './start/broker-context.ts';
import { type BrokerLinks, linkBrokers } from './start/broker-links.ts';
import {
  type Cluster,
  type ClusterIdentity,
  clusterIdOf,
  coordinatorSessions,
  prepareMembership,
  storedClusterIds,
} from './start/cluster.ts';
import { type Control, prepareController } from './start/controller.ts';
import { checkCoordinatorPorts } from './start/coordinator-ports.ts';
import { coordinatorAccessOf } from './start/coordinator-runtime.ts';
import { coordinateGroups } from './start/groups.ts';
import { prepareActivity } from './start/history.ts';
import { bindPorts } from './start/listeners.ts';
import { renewLogEnds } from './start/log-end-reports.ts';
import { openBudget, watchMemory } from './start/memory.ts';
import { outwaitOldBrokers } from './start/old-brokers.ts';
import { prepareMaintenance, readinessOf, restartCheckOf, shareReadiness } from './start/operations.ts';
import { limitReplicaWait } from './start/replica-wait.ts';
import { replicate } from './start/replication.ts';
import { createHandlers, type ServingParts, serve } from './start/requests.ts';
import { RunningParts } from './start/running-parts.ts';
import { coordinateSchedules } from './start/schedules.ts';
import { leadShares } from './start/shares.ts';
import { watchSlowHosts } from './start/slow-hosts.ts';
import { openStorage, watchDisks } from './start/storage.ts';
import { openListenerTls } from './start/tls.ts';
import { coordinateTransactions, type TransactionParts } from './start/transactions.ts';
import { RequestMetrics } from './traffic/request-metrics.ts';
import type { TransactionCoordinator } from './transactions/coordinator/transaction-coordinator.ts';

/** A running broker. */
export interface Broker {
  readonly id: number;
  /** The bound address of each listener. Port 0 is replaced by the port that the operating system chose. */
  readonly addresses: ReadonlyMap<string, Address>;
  /** The advertised listeners. */
  readonly endpoints: readonly Endpoint[];
  /** The runtime for connections to the inter-broker listener of other brokers. */
  readonly internalRuntime: Runtime;
  /** The runtime for connections to the coordinators. */
  readonly coordinatorRuntime: Runtime;
  /** The HTTP server for health checks, metrics and additional routes. Undefined without `metrics.port`. */
  readonly http: HttpServer | undefined;
  /** The current incarnation; undefined after the registration is lost, until the broker has registered again. */
  readonly self: Member | undefined;
  /** The parts of the broker, for tests and tools. */
  readonly publisher: MetadataPublisher;
  readonly replicas: ReplicaManager;
  readonly controller: Controller;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shares: ShareLeader;
  readonly schedules: ScheduleCoordinator;
  readonly maintenance: MaintenanceMode;
  readonly restartCheck: Route;
  readonly consoleParts: ConsoleParts;
  /** Current problems of the broker, or of the cluster as the broker sees it. */
  readonly conditions: readonly Condition[];
  /** Called once after a fatal error, such as a failed disk or a duplicate broker id. The process must then exit. */
  onFailure(callback: (error: Error) => void): void;
  /** `controlled`: first moves leadership to other brokers, within `controlled.shutdown.timeout.ms`. */
  close(options?: { readonly controlled?: boolean }): Promise<void>;
}

/** The outputs through which a broker reports its state. */
export interface BrokerEdges {
  readonly logger?: Logger;
  /** The level of the logger, if it can be changed at run time. */
  readonly logThreshold?: LogThreshold;
  readonly metrics?: Metrics;
  /** The utilization of the process. */
  readonly load?: ProcessLoad;
  /** Called immediately with each notice for the operator, even during startup. */
  readonly onNotice?: (notice: Notice) => void;
}

/**
 * Starts a broker, in production or in the simulation. Fails with a one-line error if the data directory is locked or
 * belongs to another broker, or if a port or the broker id is in use.
 */
export async function createBroker(
  runtime: Runtime,
  config: BrokerConfig,
  { logger = silentLogger, logThreshold, metrics = new Metrics(), load, onNotice = () => {} }: BrokerEdges = {},
): Promise<Broker> {
  const { clock, timers } = runtime;
  const coordinatorAccess = coordinatorAccessOf(runtime, config, logger);
  const parts = new RunningParts();
  const health = new BrokerHealth({ clock, timers, logger, metrics, onNotice });
  parts.started('conditions', () => health.conditions.close());
  const late = {};
  const checked = { ...runtime, clock: new CheckedClock(clock) };
  const disks = watchDisks({ runtime: checked, config, health, parts, late });
  const watched = { ...checked, disk: disks.disk };
  health.conditions.watch('clock-wrong', watched.clock);
  const dynamic = new DynamicConfig(config, logger);
  const context: BrokerContext = {
    runtime: watched,
    audit: openAuditLog({ runtime: watched, config, logger, parts }),
    ...coordinatorAccess,
    config,
    dynamic,
    ...openBudget(watched, config, dynamic, load),
    logger,
    metrics,
    requests: new RequestMetrics(clock),
    load,
    disks,
    health,
    failure: new Failure(),
    parts,
    late,
  };
  observeResources(context);
  try {
    return await start(context, logThreshold);
  } catch (error) {
    await parts.abandon();
    throw error;
  }
}

/** Creates the parts in the order in which a record passes through them. `RunningParts` defines the shutdown order. */
async function start(context: BrokerContext, logThreshold: LogThreshold | undefined): Promise<Broker> {
  const { config, logger, health, failure, audit, memory } = context;
  const brokerId = config['broker.id'];
  const tls = openListenerTls(context);
  const links = linkBrokers(context, tls);
  // The HTTP port opens first, because the metrics show why a startup is slow.
  const http = await openHttpPort(context, links, logThreshold);
  const { sessions, clusterId } = await checkCluster(context);
  const logs = await openStorage(context, { clusterId, sessions });
  const { listeners, addresses, endpoints, logins } = await bindPorts(context, tls, links.gate);

  const cluster = prepareMembership(context, { sessions, clusterId, endpoints, logs, internalRuntime: links.runtime });
  const interBrokerListener = config.listening.interBroker;
  const rpc = verifiedRpc(links.runtime, cluster.publisher, { clusterId, brokerId, interBrokerListener, logger });
  const replication = replicate(context, cluster, logs, rpc);
  const probe = shareReadiness(context, cluster, replication, watchSlowHosts(context, cluster, replication, rpc));
  limitReplicaWait(context, cluster);
  renewLogEnds(context, cluster);
  const control = prepareController(context, cluster, replication.peers);
  const rules = clientRulesOf(context, cluster.publisher, links.gate);
  const parts = coordinate(context, { cluster, replication, control }, rules);
  const { groups, transactions, shares, schedules } = parts;
  const activity = prepareActivity(context, cluster, replication, groups.coordinator, transactions.coordinator);
  const backup = prepareBackup(context, cluster, replication, logs);
  const counted = { ...parts, rpc, rules, backup, activity, logins, gate: links.gate, logThreshold, probe };
  const serving = { ...counted, neighbours: watchMemory(context, counted, listeners) };
  const handlers = createHandlers(context, serving);

  await joinCluster(context, cluster, control);
  replication.gate.removeUnassigned();
  const front = serve(context, serving, handlers, listeners);
  for (const observe of [registerMetrics, inspectBroker])
    observe(context, { ...serving, logs, disk: context.disks, listeners, front });
  const maintenance = prepareMaintenance(context, cluster, handlers.admin, http);
  void backup.runner.start();
  health.phase = 'running';
  logger.info({ brokerId, endpoints: endpoints.map(formatEndpointUri), clusterId }, 'broker started');
  let closing: Promise<void> | undefined;
  return {
    id: brokerId,
    addresses,
    endpoints,
    internalRuntime: links.runtime,
    coordinatorRuntime: context.coordinatorRuntime,
    http,
    get self() {
      return cluster.membership.self;
    },
    publisher: cluster.publisher,
    replicas: replication.replicas,
    controller: control.controller,
    groups: groups.coordinator,
    transactions: transactions.coordinator,
    shares,
    schedules,
    maintenance,
    restartCheck: restartCheckOf(context, links),
    consoleParts: { ...activity, logger, rpc, memory, audit, authorizer: handlers.authorizer, tls, logins, cluster },
    get conditions() {
      return health.conditions.current;
    },
    onFailure: (callback) => failure.listen(callback),
    close: ({ controlled = false } = {}) => {
      closing ??= close(context, cluster, control, replication.replicas, controlled);
      return closing;
    },
  };
}

/** Changes no file, so that a refused host can return to its release. */
async function checkCluster(context: BrokerContext): Promise<Pick<ClusterIdentity, 'sessions' | 'clusterId'>> {
  const sessions = coordinatorSessions(context);
  await checkCoordinatorPorts(context, sessions);
  const stored = await storedClusterIds(context);
  const clusterId = await clusterIdOf(context, sessions, stored);
  // A new broker has no logs to convert.
  if (stored.includes(clusterId)) await outwaitOldBrokers(context, sessions, clusterId);
  return { sessions, clusterId };
}

/** Creates the parts that keep their state in internal topics. */
function coordinate(
  context: BrokerContext,
  base: Pick<ServingParts, 'cluster' | 'replication' | 'control'>,
  rules: ClientRules,
): TransactionParts & Pick<ServingParts, 'transactions' | 'shares' | 'schedules'> {
  const { cluster, replication, control } = base;
  const groups = coordinateGroups(context, cluster, replication, control);
  const producerIds = new ProducerIds(
    context.config['broker.id'],
    () => cluster.membership.session,
    context.runtime.clock,
  );
  const parts = { ...base, producerIds, groups };
  const transactions = coordinateTransactions(context, parts);
  const shares = leadShares(context, parts);
  return { ...parts, transactions, shares, schedules: coordinateSchedules(context, parts, rules) };
}

function observeResources({ runtime, health, metrics, disks }: BrokerContext): void {
  health.watchDisk(disks);
  health.conditions.watch('descriptors-exhausted', { trouble: () => runtime.descriptors?.trouble });
  registerBrokerState(metrics, health);
  metrics.gauge('naru_disk_free_bytes', 'Free space for the fullest data directory', () => disks.freeBytes);
}

async function openHttpPort(
  context: BrokerContext,
  links: BrokerLinks,
  logThreshold: LogThreshold | undefined,
): Promise<HttpServer | undefined> {
  const { runtime, config, logger, metrics, parts } = context;
  const http = await serveNodeEndpoints(runtime, {
    address: { host: config['metrics.host'], port: config['metrics.port'] },
    logger,
    logThreshold,
    ownNames: [runtime.network.hostName, config['metrics.host'], ...(config['console.host.names'] ?? [])],
    metricsTokenFile: config['metrics.token.file'],
    protectsNames: isSecured(config),
    changes: changePolicyOf(context),
    metrics,
    readiness: () => readinessOf(context),
  });
  http?.add([restartCheckOf(context, links)]);
  parts.started('HTTP port', () => http?.close());
  return http;
}

/** Registers this broker, which makes it eligible to become a partition leader and the controller. */
async function joinCluster({ parts }: BrokerContext, cluster: Cluster, { controller }: Control): Promise<void> {
  await cluster.membership.start();
  controller.start();
  parts.started('controller', () => controller.stop());
}

async function close(
  { runtime, config, logger, health, parts, late }: BrokerContext,
  { membership }: Cluster,
  { forwarder }: Control,
  replicas: ReplicaManager,
  controlled: boolean,
): Promise<void> {
  const { self } = membership;
  if (controlled && self !== undefined && config['controlled.shutdown.enable']) {
    health.phase = 'leaving';
    health.begin('stop-slow', 'stopping: moving partition leadership to other brokers');
    const timeoutMs = config['controlled.shutdown.timeout.ms'];
    const { clock } = runtime;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    await late.recall?.complete(timeoutMs / 2);
    const result = await leaveGracefully({ forwarder, clock }, self, deadlineMs - clock.monotonicMs());
    logger.info({ ...result }, 'controlled shutdown');
    await returnConsumers(
      replicas.hosted.flatMap(({ partition }) => partition ?? []),
      runtime.timers,
    );
  }
  health.phase = 'stopping';
  health.begin('stop-slow', 'stopping: leaving the cluster');
  await parts.stop({ brokerEpoch: self?.brokerEpoch ?? -1 });
  logger.info({ brokerId: config['broker.id'] }, 'broker stopped');
}
