import { coordinatorStatus } from '@naru/coordinator-client';
import type { Rpc } from '@naru/rpc';
import { Deadlines, longWorkOf, TurnEnd } from '@naru/runtime';
import { logConfigReader } from '../config/log-config-reader.ts';
import { offsetsTopic } from '../groups/coordinator/offsets-topic.ts';
import type { LogManager } from '../log/log-manager.ts';
import { PartitionStateWriter } from '../metadata/partition-state-writer.ts';
import { UpgradeWait } from '../metadata/upgrade-wait.ts';
import { LeaderConfirmation } from '../replication/leader-confirmation.ts';
import { MetadataCurrency } from '../replication/metadata-currency.ts';
import { MetadataSync } from '../replication/metadata-sync.ts';
import { PeerChannels } from '../replication/peer-channels.ts';
import { CleanupWitnesses } from '../replication/removal/cleanup-witnesses.ts';
import type { GateOptions } from '../replication/removal/gate-context.ts';
import { RemovalGate } from '../replication/removal/removal-gate.ts';
import { ReplicaManager } from '../replication/replica-manager.ts';
import { ReplicationThrottle } from '../replication/replication-throttle.ts';
import type { SavedLogs } from '../replication/tiering/saved-logs.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import { storeOf } from './storage.ts';
import { openRemoteReader, retainLocally } from './tiering.ts';

export interface Replication {
  readonly replicas: ReplicaManager;
  readonly logs: LogManager;
  readonly leaders: LeaderConfirmation;
  readonly currency: MetadataCurrency;
  readonly peers: PeerChannels;
  readonly gate: RemovalGate;
  readonly saved: SavedLogs;
  readonly witnesses: CleanupWitnesses;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
}

/** Creates the replicas of this broker. They lead and follow once the broker has joined the cluster. */
export function replicate(context: BrokerContext, cluster: Cluster, logs: LogManager, rpc: Rpc): Replication {
  const { runtime, config, dynamic, logger, health, parts, late, disks } = context;
  const { publisher, membership } = cluster;
  const { clock, timers, random } = runtime;
  const brokerId = config['broker.id'];
  const deadlines = new Deadlines(clock, timers);
  const turnEnd = new TurnEnd(timers);
  const image = () => publisher.image;
  const throttle = new ReplicationThrottle({ brokerId, image, rate: () => dynamic.followerRate, clock });
  const { leaders, currency, peers } = connectBrokers(context, cluster, rpc, turnEnd);
  const isrWriter = new PartitionStateWriter(
    () => membership.session,
    (name) => publisher.image.topics.get(name),
  );
  const witnesses = findWitnesses(context, cluster, peers);
  const remote = openRemoteReader(context, cluster);
  const gate = openGate(context, cluster, { logs, isrWriter, peers, witnesses, saved: remote.saved }, turnEnd);
  const replicas = new ReplicaManager({
    brokerId,
    clock,
    timers,
    deadlines,
    turnEnd,
    random,
    rpc,
    interBrokerListener: config.listening.interBroker,
    store: storeOf(logs),
    gate,
    remote,
    meterOf: ({ directory }) => (disks.all.length === 1 ? disks.all[0] : disks.of(directory))?.commits,
    isrWriter,
    logger,
    lagTimeMaxMs: config['replica.lag.time.max.ms'],
    fetcher: {
      partitionBytesMax: config['replica.fetch.max.bytes'],
      responseBytesMax: config['replica.fetch.response.max.bytes'],
      waitMaxMs: config['replica.fetch.wait.max.ms'],
      backoffMaxMs: config['replica.fetch.backoff.ms'],
      pauseMs: (topic, partition, bytes) => throttle.pauseMs(topic, partition, bytes),
      fetchBytesMax: (topic, partition) => throttle.fetchBytesMax(topic, partition),
    },
    logConfigOf: logConfigReader(() => dynamic.topicDefaults, logger),
    onDamagedChanged: () => reportDamaged(context, cluster, logs),
    onStorageFailed: (error, replica) => logs.directories.failed(error, replica),
  });
  late.replicas = replicas;
  followCluster(context, cluster, replicas);
  const retention = retainLocally(context, cluster, { replicas, gate, saved: remote.saved });
  health.watchReplicas(replicas, publisher, longWorkOf(context.runtime));
  parts.started('replicas', async (shutdown) => {
    if (shutdown !== undefined)
      health.begin('stop-slow', `stopping: writing the logs in ${config['log.dirs']} to disk`);
    retention.stop();
    await replicas.close();
    deadlines.close();
  });
  parts.started('leadership', () => replicas.setSelf(undefined));
  membership.subscribe({ onJoined: () => void logs.mover.resume() });
  return { replicas, logs, deadlines, turnEnd, leaders, currency, peers, gate, witnesses, saved: remote.saved };
}

function findWitnesses(
  { runtime, coordinatorRuntime, config, dynamic, late }: BrokerContext,
  { host, publisher, coordinators }: Cluster,
  peers: PeerChannels,
): CleanupWitnesses {
  late.witnesses = new CleanupWitnesses({
    brokerId: config['broker.id'],
    host,
    clock: runtime.clock,
    image: () => publisher.image,
    peers,
    coordinators: {
      addresses: () => coordinators.addresses,
      ask: async (address, timeoutMs) => {
        const { hostId, health, nodeId, members } = await coordinatorStatus(coordinatorRuntime, address, {
          timeoutMs,
          withConditions: true,
        });
        if (hostId === undefined || health === undefined) throw new Error('the status has no host or no time');
        const voters = members.filter(({ voter }) => voter);
        const voter = voters.some(({ id }) => id === nodeId) ? { id: nodeId, count: voters.length } : undefined;
        return { hostId, wallMs: health.timeMs, voter };
      },
    },
    defaults: () => dynamic.topicDefaults,
  });
  return late.witnesses;
}

function openGate(
  context: BrokerContext,
  cluster: Cluster,
  parts: Pick<GateOptions, 'logs' | 'isrWriter' | 'peers' | 'witnesses' | 'saved'>,
  turnEnd: TurnEnd,
): RemovalGate {
  const { runtime, config, logger, health, late } = context;
  const { publisher, membership } = cluster;
  // Thousands of partitions can refuse a truncation in one turn.
  const report = (): void => {
    membership.reportRefusals(gate.end.refusals).catch((error: unknown) => {
      logger.warn({ err: error }, 'could not report the refused truncations');
    });
  };
  const gate = new RemovalGate({
    ...parts,
    brokerId: config['broker.id'],
    runtime,
    image: () => publisher.image,
    self: () => membership.self,
    highWatermarkOf: ({ topicId, partition }) => late.replicas?.partitionById(topicId, partition)?.highWatermark,
    offsetsTopic,
    listJobHolds: (request) => late.shareProgress?.listHolds(request),
    logger,
    onRefusalsChanged: () => turnEnd.schedule(report),
    onDamageChanged: () => reportDamaged(context, cluster, parts.logs),
  });
  late.gate = gate;
  health.watchGate(gate);
  return gate;
}

function connectBrokers(
  { runtime, config, parts, late }: BrokerContext,
  { publisher, membership }: Cluster,
  rpc: Rpc,
  turnEnd: TurnEnd,
): Pick<Replication, 'leaders' | 'currency' | 'peers'> {
  const { timers, clock } = runtime;
  const peers = new PeerChannels({
    brokerId: config['broker.id'],
    clock,
    rpc,
    interBrokerListener: config.listening.interBroker,
    publisher,
  });
  const syncOptions = { membership, publisher, peers, timers, turnEnd };
  const [ofLeaders, ofCurrency] = [new MetadataSync(syncOptions), new MetadataSync(syncOptions)];
  parts.started('connections to brokers', () => {
    ofLeaders.close();
    ofCurrency.close();
    return peers.close();
  });
  const leaders = new LeaderConfirmation(ofLeaders, publisher, () => late.slowHosts?.isCutOff === true);
  const self = { brokerId: config['broker.id'], interBrokerListener: config.listening.interBroker };
  const mayBeRunning = (id: number): boolean => late.slowHosts?.mayBeRunning(id) === true;
  const currency = new MetadataCurrency({
    ...self,
    publisher,
    membership,
    sync: ofCurrency,
    leaders,
    mayBeRunning,
    runtime,
  });
  return { leaders, currency, peers };
}

function reportDamaged({ logger }: BrokerContext, { membership }: Cluster, { damaged }: LogManager): void {
  membership.reportDamaged(damaged).catch((error: unknown) => {
    logger.warn({ err: error, damaged: [...damaged.keys()] }, 'could not report the damaged replicas');
  });
}

/** Updates the roles and settings of the replicas when the metadata or this broker's registration changes. */
function followCluster({ dynamic, failure, runtime }: BrokerContext, cluster: Cluster, replicas: ReplicaManager): void {
  const upgrade = new UpgradeWait('derived_min_isr');
  cluster.publisher.subscribe((image, delta) => {
    if (delta.brokerConfigsChanged.length > 0) {
      dynamic.apply(image.brokerConfigs);
      replicas.reconfigure();
    }
    if (dynamic.setUpgrading(upgrade.isInProgress(image.brokers, runtime.clock.monotonicMs()))) replicas.reconfigure();
    replicas.apply(image, delta);
  });
  cluster.membership.subscribe({
    onJoined: (self) => replicas.setSelf(self),
    onLost: () => replicas.setSelf(undefined),
    onFatal: (error) => failure.report(error),
  });
}
