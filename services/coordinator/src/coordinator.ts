import { openPorts } from '@naru/config';
import { watchCertificates } from '@naru/coordinator-client';
import { jsonResponse, type Route, restartScopeOf, serveNodeEndpoints } from '@naru/http';
import {
  type Condition,
  type Logger,
  type LogThreshold,
  Metrics,
  type Notice,
  silentLogger,
} from '@naru/observability';
import { version } from '@naru/observability/version';
import { createRpcWith, identityService, type RpcServer, type coordinator as wire, withReflection } from '@naru/rpc';
import { type Address, bufferBytes, currentBytes, formatAddress, hostIdOf, type Runtime } from '@naru/runtime';
import type { ProcessLoad } from '@naru/service-process';
import { CoordinatorHealth } from './coordinator-conditions.ts';
import { type CoordinatorConfig, initialMembers, portsOf, recoveryWaitMsDefault } from './coordinator-config.ts';
import { registerDiskMetrics, registerMetrics } from './coordinator-metrics.ts';
import { holdReserve } from './disk-reserve.ts';
import { openChangePolicy } from './http-changes.ts';
import { type ClientServices, coordinatorService, relayService, statusOf } from './listeners/coordinator-service.ts';
import { ElectionWaits } from './listeners/election-waits.ts';
import { ReadBarrier } from './listeners/read-barrier.ts';
import { RecoveryElection } from './listeners/recovery-election.ts';
import { SessionExpiry } from './listeners/session-expiry.ts';
import { SessionRelays } from './listeners/session-relay.ts';
import type { SessionServices } from './listeners/session-stream.ts';
import { type NodeSecurity, openSecurity } from './node-security.ts';
import { defaultSnapshotPolicy, Quorum } from './quorum/quorum.ts';
import type { QuorumStatus, RaftState, ReplicatedLog } from './quorum/state-machine.ts';
import { checkRestart } from './restart-check.ts';
import { promoteWhenCaughtUp } from './self-promotion.ts';
import { generationOf, treeIdOf } from './tree/identity.ts';
import { snapshotBytesOf } from './tree/snapshot.ts';
import type { Tree } from './tree/tree.ts';
import { TreeMachine } from './tree/tree-machine.ts';
import { VoterCheck } from './voter-check.ts';

/**
 * The largest multi (`bytesPerWriteMax`) plus room for its encoding. Larger requests are rejected before they are
 * decoded.
 */
const requestBytesMax = 16_777_216;

/** A running coordinator. */
export interface Coordinator {
  /** The bound address, with the actual port if 0 was configured. */
  readonly clientAddress: Address;
  status(): wire.StatusResponse;
  /** Cheap enough for tests that check it after every event. */
  raftState(): RaftState;
  /** SHA-256 over the whole state; equal on all nodes at the same `appliedZxid` (Z7). Costs as much as a snapshot. */
  stateHash(): string;
  /** CRC-32 chained over all commands (Z4). */
  commandChain(): number;
  /** The state that this node has applied, for tests and tools. Read only; do not keep a reference. */
  tree(): Tree;
  /** The current problems of this node, and of the quorum from this node's view. */
  readonly conditions: readonly Condition[];
  /** Adds `naru_condition` to the metrics of a broker in the same process, so that alerts cover both. */
  publishConditions(metrics: Metrics): void;
  /** Called once on a fatal error, such as a failed sync or a violated invariant. The process must exit. */
  onFailure(callback: (error: Error) => void): void;
  /** Closes the session streams (not the sessions), leaves the quorum and releases the lock of the directory. */
  close(): Promise<void>;
}

/** The destinations of a coordinator's logs, metrics and notices. */
export interface CoordinatorOptions {
  readonly logger?: Logger;
  /** The level of the logger, if it can be changed at run time. */
  readonly logThreshold?: LogThreshold;
  readonly metrics?: Metrics;
  readonly load?: ProcessLoad;
  /** Called with problems that an operator should see immediately. */
  readonly onNotice?: (notice: Notice) => void;
}

/**
 * Starts a coordinator, in production and in simulations. Fails with a one-line error if a port is in use, or if the
 * directory belongs to another node, is locked, or is damaged and has no other copy.
 */
export async function createCoordinator(
  machine: Runtime,
  config: CoordinatorConfig,
  { logger = silentLogger, logThreshold, metrics = new Metrics(), load, onNotice = () => {} }: CoordinatorOptions = {},
): Promise<Coordinator> {
  const security = openSecurity(machine, config, logger);
  const directory = await openDataDirectory(machine, config['data.dir']);
  const { clock, timers } = machine;
  const health = new CoordinatorHealth({ clock, timers, logger, metrics, onNotice });
  const runtime: Runtime = { ...directory.runtime, stores: health.timed(directory.runtime.stores) };
  const opened: { close(): Promise<void> }[] = [directory, { close: async () => health.conditions.close() }];
  const close = async (): Promise<void> => {
    for (const part of opened.splice(0).reverse()) await part.close();
  };
  const late: LateParts = { hasStarted: false };
  try {
    // Started first, so that the conditions show what a slow start is waiting for.
    opened.push(await openHttpPort(security.runtime, config, { logger, logThreshold, metrics, health, late }));
    health.watchDisk(runtime.disk, config['data.dir']);
    health.conditions.watch('descriptors-exhausted', { trouble: () => runtime.descriptors?.trouble });
    watchCertificates(health.conditions, () => [
      security.certificate?.expiry(),
      security.certificate?.replacedAuthority(),
    ]);
    registerDiskMetrics(metrics, health.syncMs);
    const history = { entriesMax: config['watch.history.entries'], bytesMax: config['watch.history.bytes'] };
    const tree = new TreeMachine(history, load?.heap?.resident);
    if (load?.heap !== undefined && !load.hasBroker) health.watchMemory(load.heap, () => snapshotBytesOf(tree.tree));
    const quorum = await openQuorum(runtime, { config, security, load }, tree, logger, late);
    late.quorum = quorum;
    const voters = checkVoters({ config, security }, quorum, tree, logger);
    late.voters = voters;
    const trouble = health.watchQuorum(quorum, voters, config['recovery.wait.max.ms']);
    registerMetrics(metrics, quorum, tree);
    const wantsToVote = (): boolean => !config.join && (quorum.hasJoinedLater || generationOf(tree.tree) > 0);
    opened.push(quorum, voters, promoteWhenCaughtUp(security.runtime, quorum, wantsToVote, logger));
    const services = { ...sessionServices(runtime, { config, security }, quorum, tree, logger), trouble, health };
    late.services = services;
    opened.push({ close: async () => services.recovery.close() });
    const server = await serveClients(runtime, { config, security }, services);
    opened.push(server);
    // Expiry stops before the server closes its streams, which would start the disconnect grace period of their
    // sessions.
    opened.push({ close: async () => services.expiry.stop('the coordinator is closing') });
    // This is the first step of `close`. Clients are still served, so they learn the new leader and do not have to
    // search for it.
    opened.push({ close: () => quorum.resignLeadership() });
    late.hasStarted = true;
    logger.info({ client: formatAddress(server.address), node: config['node.id'] }, 'coordinator started');
    return {
      clientAddress: server.address,
      status: () => statusOf(services, version),
      raftState: () => quorum.raftState(),
      stateHash: () => tree.stateHash(),
      commandChain: () => tree.commandChain,
      tree: () => tree.tree,
      get conditions() {
        return health.conditions.current;
      },
      publishConditions: (shared) => health.conditions.publish(shared, { part: 'coordinator' }),
      onFailure: (callback) => quorum.onFailure(callback),
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Components that the HTTP port and the peer port use, but that are created after these ports have opened. */
interface LateParts {
  quorum?: ReplicatedLog;
  voters?: VoterCheck;
  services?: SessionServices;
  hasStarted: boolean;
}

interface Observed {
  readonly logger: Logger;
  readonly logThreshold: LogThreshold | undefined;
  readonly metrics: Metrics;
  readonly health: CoordinatorHealth;
  readonly late: LateParts;
}

async function openHttpPort(
  runtime: Runtime,
  config: CoordinatorConfig,
  { logger, logThreshold, metrics, health, late }: Observed,
): Promise<{ close(): Promise<void> }> {
  const changes = openChangePolicy(runtime, config, logger);
  const http = await serveNodeEndpoints(runtime, {
    address: { host: config['metrics.host'], port: config['metrics.port'] },
    logger,
    logThreshold,
    ownNames: [runtime.network.hostName, config['metrics.host']],
    changes,
    metrics,
    readiness: () => ({
      hasStarted: late.hasStarted,
      isReady: isReady(late.quorum?.status()),
      conditions: health.conditions.current,
    }),
  });
  const canRestart: Route = {
    method: 'GET',
    path: '/v1/can-restart',
    handle: async ({ query }) => {
      const hostId = hostIdOf(runtime, config['host.id'], config['listen.host']);
      const check = await checkRestart(runtime, late.quorum, restartScopeOf(query) === 'host' ? hostId : undefined);
      const nodeId = config['node.id'];
      const isLeader = late.quorum?.status().leader === nodeId;
      return jsonResponse({ nodeId, isLeader, ...check }, check.canRestart ? 200 : 503);
    },
  };
  http?.add([canRestart]);
  return {
    close: async () => {
      await http?.close();
      changes.close();
    },
  };
}

/** A rolling restart must not continue before the leader has confirmed this node's log. */
function isReady(status: QuorumStatus | undefined): boolean {
  return status !== undefined && status.leader !== 0 && status.standing === 'confirmed';
}

/** A second process with the same directory would vote and write concurrently with this one. */
async function openDataDirectory(runtime: Runtime, directory: string): Promise<ReturnType<typeof holdReserve>> {
  await runtime.disk.makeDirectory(directory);
  const lock = await runtime.disk.lock(directory);
  const reserve = holdReserve(runtime, directory, lock.reserve);
  return { runtime: reserve.runtime, close: () => reserve.close().then(() => lock.release()) };
}

interface Secured {
  readonly config: CoordinatorConfig;
  readonly security: NodeSecurity;
}

function openQuorum(
  runtime: Runtime,
  { config, security, load }: Secured & { readonly load: ProcessLoad | undefined },
  machine: TreeMachine,
  logger: Logger,
  late: LateParts,
): Promise<Quorum> {
  // The entries since the last snapshot stay in memory.
  const thresholdBytes = (): number =>
    bufferBytes(load?.heap, 'raftLog', currentBytes(defaultSnapshotPolicy.thresholdBytes));
  return Quorum.open(
    runtime,
    {
      nodeId: config['node.id'],
      clusterId: config['cluster.id'],
      dataDirectory: config['data.dir'],
      members: initialMembers(config),
      listenAddress: { host: config['listen.host'], port: config['peer.port'] },
      electionTimeoutMs: config['election.timeout.ms'],
      heartbeatMs: config['heartbeat.interval.ms'],
      fastFailover: config['fast.failover.enable'],
      cpuMs: load?.cpuMs,
      snapshots: {
        thresholdEntries: config['snapshot.threshold.entries'],
        thresholdBytes,
        tailBytes: () => thresholdBytes() / 4,
      },
      rpc: createRpcWith(config['coordinator.transport'], security.runtime),
      listening: security.listening,
      refusePeer: security.refusePeer,
      lineage: { generation: () => generationOf(machine.tree), treeId: () => treeIdOf(machine.tree) },
      trustsVoters: () => late.voters !== undefined && late.voters.objection === undefined,
      peerServices: [relayService(() => late.services)],
    },
    machine,
    logger,
  );
}

function checkVoters({ config, security }: Secured, quorum: Quorum, machine: TreeMachine, logger: Logger): VoterCheck {
  const waitMs = config['recovery.wait.max.ms'];
  return new VoterCheck({
    runtime: security.runtime,
    quorum,
    configured: initialMembers(config),
    // The missing node may never have been a voter, so this wait always has a limit.
    waitMsMax: waitMs < 0 ? recoveryWaitMsDefault : waitMs,
    generation: () => generationOf(machine.tree),
    logger,
  });
}

/** Serves and expires sessions only while this node is the leader and has applied all entries of earlier leaders. */
function sessionServices(
  runtime: Runtime,
  { config, security }: Secured,
  log: ReplicatedLog,
  machine: TreeMachine,
  logger: Logger,
): ClientServices {
  const times = {
    timeoutMsMin: config['session.timeout.min.ms'],
    timeoutMsMax: config['session.timeout.max.ms'],
    disconnectGraceMs: config['session.disconnect.grace.ms'],
  };
  const expiry = new SessionExpiry(runtime, log, machine, times, logger);
  let servingTerm = 0;
  const follow = (status: QuorumStatus): void => {
    const term = status.serving ? status.term : 0;
    if (term === servingTerm) return;
    servingTerm = term;
    if (term === 0) expiry.stop('this node is no longer the leader');
    else expiry.start(term);
  };
  log.onRoleChange(follow);
  follow(log.status());
  const { clock, random } = runtime;
  const recovery = new RecoveryElection(runtime, log, machine, config['recovery.wait.max.ms']);
  const relays = new SessionRelays(createRpcWith(config['coordinator.transport'], security.runtime), log, logger);
  return {
    log,
    machine,
    expiry,
    barrier: new ReadBarrier(log),
    clock,
    random,
    roles: security.roles,
    recovery,
    relays,
    elections: new ElectionWaits(log, runtime.timers),
    hostId: hostIdOf(runtime, config['host.id'], config['listen.host']),
    openHost: openPorts(config, portsOf(config))[0]?.host,
    configuredIds: initialMembers(config).map(({ id }) => id),
  };
}

function serveClients(runtime: Runtime, { config, security }: Secured, services: ClientServices): Promise<RpcServer> {
  const address = { host: config['listen.host'], port: config['client.port'] };
  const options = { ...security.listening, messageBytesMax: requestBytesMax };
  const identity = identityService(() => ({ kind: 'coordinator', nodeId: config['node.id'] }));
  const bindings = [...withReflection(coordinatorService(services, version)), identity];
  return createRpcWith(config['coordinator.transport'], runtime).serve(address, bindings, options);
}
