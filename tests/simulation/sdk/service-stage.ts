import { Client, type ClientOptions } from '@naru/client';
import type { Runtime } from '@naru/runtime';
import { silentLogger } from '../../../services/client/src/logger.ts';
import type { Stage } from '../../conformance/on-kafka/stage.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { behindProxy, type Service } from './service-proxy.ts';

export interface ServiceStage extends Stage {
  /** A client that bypasses the proxy and uses gRPC. */
  readonly direct: Client;
  readonly cluster: SimulatedCluster;
  readonly runtime: Runtime;
  readonly warnings: readonly string[];
  nowMs(): number;
  /** Returns another client of the service. */
  connect(options: Partial<ClientOptions>): Client;
}

const defaults = {
  'default.replication.factor': 1,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
};

/** Runs `work` with the SDK against simulated brokers, by default one, behind the mock of a service. */
export async function withService(
  service: Service & { readonly brokers?: number; readonly brokerConfig?: Readonly<Record<string, unknown>> },
  work: (stage: ServiceStage) => Promise<void>,
): Promise<void> {
  const brokerConfig = { ...defaults, ...service.brokerConfig };
  const cluster = await SimulatedCluster.start({
    seed: 1,
    brokers: service.brokers ?? 1,
    coordinators: 1,
    brokerConfig,
  });
  const { sim, client: node } = cluster;
  const runtime = behindProxy(node.runtime, service);
  const warnings: string[] = [];
  const log = (_fields: object, message: string): void => void warnings.push(message);
  const common = { bootstrapServers: 'b1:9092', logger: { ...silentLogger, warn: log, error: log } };
  const connect = (options: Partial<ClientOptions>): Client =>
    new Client({ ...common, protocol: 'kafka', runtime, ...options });
  const stage: ServiceStage = {
    client: connect({}),
    direct: new Client({ ...common, runtime: node.runtime }),
    cluster,
    runtime,
    warnings,
    connect,
    nowMs: () => sim.nowMs,
    pause: (ms) => new Promise((resolve) => sim.at(ms, resolve)),
  };
  await sim.complete(work(stage), 600_000);
}
