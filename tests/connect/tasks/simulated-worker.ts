import { Client } from '@naru/client';
import { onTestFinished } from 'vitest';
import type { Connector, Properties } from '../../../services/connect/src/index.ts';
import { startTestWorker } from '../../../services/connect/src/testing/test-worker.ts';
import { slowFunction } from '../../harness/slow-function.ts';
import { SimulatedCluster } from '../../simulation/simulated-cluster.ts';
import { readValues } from '../read-topic.ts';

/** Runs a connector with the topic `t` on a worker and a cluster in simulated time. */
export async function simulate(Test: Connector, settings: Properties = {}, values: readonly string[] = []) {
  const cluster = await SimulatedCluster.start({
    seed: 1,
    brokers: 1,
    coordinators: 1,
    brokerConfig: { 'offsets.topic.num.partitions': 1 },
  });
  const { sim } = cluster;
  const { runtime, slow, calls } = slowFunction(cluster.client.runtime, 2);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime, logger: false });
  await cluster.createTopic('t', 1, 1);
  await sim.complete(client.producer().sendMany(values.map((value) => ({ topic: 't', value }))));
  const properties = {
    'bootstrap.servers': 'b1:9092',
    'offset.storage.topic': 'offsets',
    'offset.storage.partitions': '1',
  };
  const worker = await startTestWorker({ runtime, properties, groupId: 'workers', connectors: { Test } });
  onTestFinished(() => sim.complete(Promise.resolve(worker[Symbol.asyncDispose]())));
  const topic = Test.type === 'sink' ? 'topics' : 'topic';
  const task = await worker.start({ name: 'c', 'connector.class': 'Test', [topic]: 't', ...settings });
  return {
    cluster,
    client,
    sim,
    worker,
    task,
    slow,
    calls,
    read: (name = 't') => sim.complete(readValues(client, name)),
  };
}
