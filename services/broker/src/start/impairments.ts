import { peerMethods, type Rpc, type RpcChannel } from '@naru/rpc';
import type { Address } from '@naru/runtime';
import type { LogManager } from '../log/log-manager.ts';
import { replicaKey } from '../metadata/znode-codecs.ts';
import { ImpairmentMonitor } from '../replication/impairment-monitor.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Replication } from './replication.ts';

const probeTimeoutMs = 2_000;

/** Reports faults of the disk and of the links to other brokers in this broker's registration. */
export function reportImpairments(
  { runtime, config, logger, health, parts, disks }: BrokerContext,
  { membership, publisher }: Cluster,
  { logs, replicas }: Replication,
  rpc: Rpc,
): ImpairmentMonitor {
  const monitor = new ImpairmentMonitor({
    brokerId: config['broker.id'],
    interBrokerListener: config.listening.interBroker,
    clock: runtime.clock,
    timers: runtime.timers,
    logger,
    disks: () => disks.online,
    replicasIn: disks.all.length === 1 ? undefined : (path) => replicasIn(logs, path),
    timeoutMs: config['replica.handover.timeout.ms'],
    fetchWaitMaxMs: config['replica.fetch.wait.max.ms'],
    brokers: () => (membership.self === undefined ? new Map() : publisher.image.brokers),
    takeFetchActivity: () => replicas.takeFetchActivity(),
    probeBroker: (address) => responds(rpc, address),
    publish: (impairments) => {
      membership.reportImpairments(impairments).catch((error: unknown) => {
        logger.warn({ err: error }, 'could not report the impairments of this broker');
      });
    },
  });
  health.conditions.watch('impaired', { trouble: () => monitor.trouble });
  parts.started('impairment monitor', () => monitor.close());
  return monitor;
}

export function replicasIn({ directories }: LogManager, path: string): readonly string[] {
  const { logs = [], arriving = [] } = directories.at(path) ?? {};
  return [...[...logs].map(({ topicId, partition }) => replicaKey(topicId, partition)), ...arriving];
}

/**
 * Uses a new connection, as a fetcher would, because an established connection may work while new connections are
 * refused.
 */
async function responds(rpc: Rpc, address: Address): Promise<boolean> {
  let channel: RpcChannel | undefined;
  try {
    channel = await rpc.connect(address, { timeoutMs: probeTimeoutMs });
    await channel.call(peerMethods.awaitMetadata, { zxid: 0, timeoutMs: 0 }, { timeoutMs: probeTimeoutMs });
    return true;
  } catch {
    return false;
  } finally {
    void channel?.close();
  }
}
