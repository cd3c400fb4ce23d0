import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll } from '../workload.ts';

const topic = 'table';
const configs = {
  'cleanup.policy': 'compact',
  'segment.ms': '300',
  'min.cleanable.dirty.ratio': '0.01',
  'delete.retention.ms': '2000',
};

/** Three brokers with enough memory to cache the whole log. */
async function started() {
  const brokerConfig = { 'session.timeout.ms': 2_000, 'log.cleaner.backoff.ms': 500 };
  const cluster = await SimulatedCluster.start({ seed: 1, brokerConfig });
  await cluster.createTopic(topic, 1, 3, configs);
  await cluster.untilLed(topic, 0);
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`).join(',');
  const producer = new Client({ bootstrapServers, runtime: cluster.client.runtime }).producer({ lingerMs: 0 });
  const write = async (key: string, value: string | null): Promise<void> => {
    await cluster.sim.complete(producer.send({ topic, key, value }));
    await cluster.sim.runFor(400);
  };
  const values = async () => [...(await cluster.sim.complete(readAll(cluster, topic, 0)))];
  return { cluster, write, values };
}

test('records that compaction has removed are not served from the cache, neither by the leader nor by its successor', async () => {
  const { cluster, write, values } = await started();
  for (const [key, value] of Object.entries({ k: 'secret', t: 'private' })) await write(key, value);
  expect(await values()).toEqual([
    [0, 'secret'],
    [1, 'private'],
  ]);
  for (const [key, value] of Object.entries({ k: 'last', t: null, z: '1' })) await write(key, value);
  await cluster.sim.runFor(1_500);
  const cleaned = [
    [2, 'last'],
    [3, ''],
    [4, '1'],
  ];
  expect(await values()).toEqual(cleaned);
  const leader = cluster.leaderOf(topic, 0) as number;
  cluster.crashBroker(leader);
  await cluster.sim.runUntil(() => ![undefined, leader].includes(cluster.leaderOf(topic, 0)));
  expect(await values()).toEqual(cleaned);
  // The first cleaning after delete.retention.ms removes the tombstone, once every replica has it (row 69).
  await cluster.restartBroker(leader);
  await cluster.sim.runFor(3_000);
  for (const value of ['2', '3']) await write('z', value);
  await cluster.sim.runFor(1_500);
  expect(await values()).toEqual([
    [2, 'last'],
    [6, '3'],
  ]);
});
