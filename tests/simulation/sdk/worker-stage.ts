import { Client, type ClientOptions } from '@naru/client';
import type { SimulatedNode } from '@naru/runtime/simulated';
import type { Stage } from '../../conformance/on-kafka/stage.ts';
import { lockMs } from '../../conformance/on-kafka/worker.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { stageOf } from './sdk-stage.ts';

const brokerConfig = {
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'group.share.record.lock.duration.ms': lockMs,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
};

export type Work = (stage: Stage, cluster: SimulatedCluster) => Promise<void>;

export async function play(brokers: number, work: Work, protocol: 'naru' | 'kafka' = 'naru'): Promise<void> {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers, coordinators: 1, brokerConfig });
  await cluster.sim.complete(work(stageOf(protocol, cluster), cluster), 120_000);
}

/** Returns a stage with a new client in the process of this node. */
export function on({ runtime }: SimulatedNode, stage: Stage, options: ClientOptions = {}): Stage {
  return { ...stage, client: new Client({ bootstrapServers: 'b1:9092', runtime, logger: false, ...options }) };
}
