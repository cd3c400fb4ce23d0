import {
  CoordinatorReach,
  type CoordinatorSession,
  KnownQuorum,
  openSession,
  type SessionOptions,
} from '@naru/coordinator-client';
import { connectToPeer, createRpc, RpcError } from '@naru/rpc';
import { formatAddress, hostIdOf, isDiskError, type Runtime, sleep } from '@naru/runtime';
import { storedClusterId } from '../log/files/log-manifest.ts';
import { StorageError } from '../log/log-errors.ts';
import type { LogManager } from '../log/log-manager.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { BrokerProcess } from '../metadata/broker-process.ts';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';
import { addressOf, type Endpoint } from '../metadata/endpoint.ts';
import type { LogEnd, LogEnds } from '../metadata/log-ends.ts';
import { ClusterMembership } from '../metadata/membership.ts';
import { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { ensureClusterId, ensureTree } from '../metadata/registration.ts';
import type { BrokerLocation } from '../metadata/znode-codecs.ts';
import type { OwnHost } from '../replication/removal/cleanup-witnesses.ts';
import { readBackup } from '../restore/metadata-backup.ts';
import type { BrokerContext } from './broker-context.ts';
import { CoordinatorLink } from './coordinator-link.ts';

/** How long a starting broker waits for a response from the former address of its broker id. */
const rivalTimeoutMs = 1_000;

const timeRetryMs = 250;

/** Returns the means of opening sessions with the coordinators. */
export function coordinatorSessions({ config, health }: BrokerContext): SessionOptions {
  const reach = new CoordinatorReach();
  health.watchCoordinators(reach);
  const transport = config['coordinator.transport'];
  return { servers: config['coordinator.connect'], timeoutMs: config['session.timeout.ms'], reach, transport };
}

/** The id in the data directories. If one is new, damaged or different, it comes from the coordinators. */
export async function clusterIdOf(
  context: BrokerContext,
  sessions: SessionOptions,
  [stored, ...others]: readonly (string | undefined)[],
): Promise<string> {
  const ask = async (session: CoordinatorSession): Promise<string> => {
    await ensureTree(session);
    return ensureClusterId(session, context.runtime.random, context.config['cluster.id']);
  };
  const clusterId = stored !== undefined && others.length === 0 ? stored : await withSession(context, sessions, ask);
  const wanted = context.config['cluster.id'];
  if (wanted && wanted !== clusterId) {
    context.logger.warn(
      { clusterId, wanted },
      "'cluster.id' has no effect, because the cluster already has another id",
    );
  }
  return clusterId;
}

/** The distinct ids in the data directories, with undefined for a directory that is new or damaged. */
export async function storedClusterIds({ runtime, config, logger }: BrokerContext): Promise<(string | undefined)[]> {
  const reads = config.dataDirectories.map((path) =>
    storedClusterId(runtime.disk, path, logger).catch((error: unknown) => {
      const hasFailed = isDiskError(error) || (error instanceof StorageError && error.code === 'failed');
      if (!hasFailed || config.dataDirectories.length === 1) throw error;
      return undefined;
    }),
  );
  return [...new Set(await Promise.all(reads))];
}

/** Runs repeatable work in a temporary session, before the broker has registered. */
export async function withSession<Result>(
  { runtime, coordinatorRuntime, config, logger }: BrokerContext,
  sessions: SessionOptions,
  work: (session: CoordinatorSession, known: KnownQuorum) => Promise<Result>,
): Promise<Result> {
  const known = new KnownQuorum();
  const directories = config['metadata.backup.delay.ms'] < 0 ? [] : config.dataDirectories;
  const { catalog } = await readBackup({ runtime, directories, known, configured: sessions.servers, logger });
  for (;;) {
    const session = await openSession(coordinatorRuntime, { ...sessions, known, witnessedZxid: catalog.zxid }, logger);
    try {
      return await work(session, known);
    } catch (error) {
      if (!isCoordinatorError(error, 'connection-loss', 'session-expired')) throw error;
    } finally {
      await session.close();
    }
  }
}

export interface Cluster {
  readonly host: OwnHost;
  readonly publisher: MetadataPublisher;
  readonly membership: ClusterMembership;
  readonly coordinators: Pick<CoordinatorLink, 'addresses'>;
}

export interface ClusterIdentity {
  readonly sessions: SessionOptions;
  readonly clusterId: string;
  readonly endpoints: readonly Endpoint[];
  readonly logs: LogManager;
  /** Connects to the inter-broker listeners. */
  readonly internalRuntime: Runtime;
}

/** Prepares the membership in the cluster. The broker only joins when its other parts are ready. */
export function prepareMembership(context: BrokerContext, identity: ClusterIdentity): Cluster {
  const { runtime, config, logger, health, parts, late } = context;
  const { sessions, clusterId, endpoints, logs } = identity;
  const { timers, random } = runtime;
  const publisher = new MetadataPublisher({ timers, logger });
  const name = addressOf({ endpoints }, config.listening.interBroker)?.host ?? '';
  const hostId = hostIdOf(runtime, config['host.id'], name);
  const registered = {
    brokerId: config['broker.id'],
    endpoints,
    rack: config['broker.rack'],
    cleanupPolicy: config['log.cleanup.policy'],
    hostId,
    directoryId: logs.directoryId,
    damaged: logs.damaged,
    ignoresCase: logs.ignoresCase,
  };
  const process = new BrokerProcess();
  const link = new CoordinatorLink(context, { sessions, clusterId, identity: registered, process, logs, publisher });
  const membership = new ClusterMembership({
    openSession: async (signal) => {
      const session = await link.open(signal);
      await awaitTime(context, link, session, signal).catch(async (error: unknown) => {
        await session.close();
        throw error;
      });
      return session;
    },
    sessionTimeoutMs: config['session.timeout.ms'],
    identity: registered,
    logEnds: () => logEndsOf(logs.logs),
    process,
    respondsElsewhere: (other) => respondsElsewhere(context, identity, other),
    clusterId,
    publisher,
    timers,
    random,
    logger,
  });
  membership.subscribe(link);
  late.membership = membership;
  late.publisher = publisher;
  health.watchMembership(membership);
  parts.started('metadata', () => {
    publisher.close();
    return link.close();
  });
  parts.started('membership', () => membership.stop());
  return { host: { id: hostId, name }, publisher, membership, coordinators: link };
}

/** A broker with an unchecked clock could give records timestamps by which all replicas expire them early. */
async function awaitTime(
  { late, health, logger, runtime }: BrokerContext,
  link: CoordinatorLink,
  session: CoordinatorSession,
  signal: AbortSignal,
): Promise<void> {
  const mayRegister = async (): Promise<boolean> =>
    (await late.witnesses?.sessionOpened(link.possibleAddresses)) ?? true;
  if (await mayRegister()) return;
  const text = `waiting for a coordinator on another host to confirm the time; let this broker reach ${link.possibleAddresses.join(', ')}`;
  logger.warn({}, text);
  health.begin('start-slow', text);
  // The registration fails with an expired session, and the next one continues the wait.
  do await sleep(runtime.timers, timeRetryMs, signal);
  while (session.state !== 'expired' && !(await mayRegister()));
  health.begin('start-slow', undefined);
}

async function respondsElsewhere(
  { config }: BrokerContext,
  own: ClusterIdentity,
  other: BrokerLocation,
): Promise<boolean> {
  const [address, ownAddress] = [other, own].map((each) => addressOf(each, config.listening.interBroker));
  if (address === undefined || (ownAddress && formatAddress(address) === formatAddress(ownAddress))) return false;
  const expected = { kind: 'broker', clusterId: own.clusterId, nodeId: config['broker.id'] } as const;
  try {
    const channel = await connectToPeer(createRpc(own.internalRuntime), address, expected, {
      timeoutMs: rivalTimeoutMs,
    });
    void channel.close();
    return true;
  } catch (error) {
    if (error instanceof RpcError) return false;
    throw error;
  }
}

function logEndsOf(logs: Iterable<PartitionLog>): LogEnds {
  const ends = new Map<string, Map<number, LogEnd>>();
  for (const { topicId, partition, logEndOffset: endOffset, leaderEpochs } of logs) {
    if (endOffset === 0) continue;
    const partitions = ends.get(topicId) ?? new Map<number, LogEnd>();
    const end = { leaderEpoch: leaderEpochs.epochOf(endOffset - 1), endOffset };
    ends.set(topicId, partitions.set(partition, end));
  }
  return ends;
}
