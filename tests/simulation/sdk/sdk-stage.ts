import { Client } from '@naru/client';
import type { Stage } from '../../conformance/on-kafka/stage.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

export const sdkProtocols = ['naru', 'kafka'] as const;

const brokerConfig = {
  'default.replication.factor': 1,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
};

/** Runs `work` with the SDK against one whole simulated broker. */
export async function withSdk(
  protocol: (typeof sdkProtocols)[number],
  work: (stage: Stage, cluster: SimulatedCluster) => Promise<void>,
): Promise<void> {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig });
  await cluster.sim.complete(work(stageOf(protocol, cluster), cluster));
}

/** Creates a client that shares no connection and no metadata with other clients. */
export function stageOf(protocol: (typeof sdkProtocols)[number], cluster: SimulatedCluster): Stage {
  const client = new Client({ bootstrapServers: 'b1:9092', protocol, runtime: cluster.client.runtime, logger: false });
  const pause = (ms: number): Promise<void> => new Promise((resolve) => cluster.sim.at(ms, resolve));
  return { client, pause };
}
