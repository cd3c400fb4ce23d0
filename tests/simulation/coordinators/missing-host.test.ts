// Rows 79 and 73: two healthy hosts of three serve without an operator.

import { brokerMethods } from '@naru/rpc';
import { expect, test } from 'vitest';
import type { SimulatedCluster } from '../simulated-cluster.ts';
import { Operator } from './operator.ts';

async function withRecord(brokerConfig = {}) {
  const operator = await Operator.start(1, { 'min.insync.replicas': 2, ...brokerConfig });
  await operator.create('t', [[1, 2, 3]]);
  await operator.send('t', 'before');
  return { operator, cluster: operator.cluster, sim: operator.cluster.sim };
}

async function stopInTurn(cluster: SimulatedCluster): Promise<void> {
  for (const id of cluster.brokerIds) await cluster.sim.complete(cluster.closeBroker(id));
  cluster.losePowerOfAll();
}

async function startHosts(cluster: SimulatedCluster, ids: number[]): Promise<void> {
  for (const id of ids) {
    await cluster.restartCoordinator(id);
    cluster.restartLater(id);
  }
}

test.each<[string, (cluster: SimulatedCluster) => Promise<number[]>]>([
  [
    'all hosts lost power',
    async (cluster) => {
      cluster.losePowerOfAll();
      return [1, 2];
    },
  ],
  ['the brokers were stopped in turn', (cluster) => stopInTurn(cluster).then(() => [1, 2])],
  [
    'host 2 restarts later',
    async (cluster) => {
      for (const id of [3, 2]) {
        cluster.crashBroker(id);
        cluster.crashCoordinator(id);
        await cluster.sim.runFor(10_000);
      }
      return [2];
    },
  ],
])('without host 3, writes resume within 45 s after %s', async (_, outage) => {
  const { operator, cluster, sim } = await withRecord();
  await startHosts(cluster, await outage(cluster));
  const startedMs = sim.nowMs;
  await operator.send('t', 'after');
  expect(sim.nowMs - startedMs).toBeGreaterThan(29_000);
  expect(sim.nowMs - startedMs).toBeLessThan(45_000);
  expect(await operator.read('t')).toEqual(['before', 'after']);
});

test('recovery.wait.max.ms=-1 keeps a partition waiting', async () => {
  const { cluster, sim } = await withRecord({ 'recovery.wait.max.ms': -1 });
  await stopInTurn(cluster);
  await startHosts(cluster, [1, 2]);
  await sim.runFor(90_000);
  expect([cluster.brokers.length, cluster.leaderOf('t', 0)]).toEqual([2, undefined]);
});

test('with an outdated broker as a second fault, the returning broker quarantines its records', async () => {
  const { operator, cluster, sim } = await withRecord();
  await sim.complete(cluster.closeBroker(1));
  const copy = cluster.node('b2').disk.image();
  await operator.send('t', 'only on 2 and 3');
  cluster.losePowerOfAll();
  cluster.node('b2').disk.restore(copy);
  await startHosts(cluster, [1, 2]);
  await operator.send('t', 'after');
  await cluster.restartBroker(3);
  await sim.runUntil(() => cluster.isrOf('t', 0).length === 3);
  const { disk } = cluster.node('b3');
  const strays = [...disk.files().keys()].filter((path) => /-stray.*log$/.test(path));
  expect(strays.map((path) => `${Buffer.from(disk.contentOf(path))}`).join()).toContain('only on 2 and 3');
});

test.each([
  { brokers: 'restarted brokers', damaged: [] },
  { brokers: 'brokers that need a session to open their logs', damaged: ['b1', 'b2'] },
])('$brokers keep an outdated majority waiting for the coordinator that has their changes', async ({ damaged }) => {
  const { operator, cluster, sim } = await withRecord();
  const copy = cluster.node('c1').disk.image();
  cluster.crashCoordinator(2);
  await operator.create('late', [[1, 2, 3]]);
  await operator.send('late', 'kept');
  await sim.runFor(3_000);
  cluster.losePowerOfAll();
  cluster.node('c1').disk.restore(copy);
  for (const { disk } of damaged.map((name) => cluster.node(name))) {
    const path = [...disk.files().keys()].find((each) => each.endsWith('/meta.properties')) ?? expect.unreachable();
    disk.flipBit(path, 8 * (Buffer.from(disk.contentOf(path)).indexOf('cluster.id=') + 12));
  }
  await startHosts(cluster, [1, 2]);
  await sim.runFor(45_000);
  expect(cluster.coordinators.map((each) => each.status().leaderId)).toEqual([0, 0]);
  await startHosts(cluster, [3]);
  await operator.send('late', 'after');
  expect(await operator.read('late')).toEqual(['kept', 'after']);
});

test.each([
  [1, 2],
  [1, 3],
  [2, 3],
])('transactions, offsets and admin calls continue without the link between brokers %i and %i', async (a, b) => {
  const { operator, cluster, sim } = await withRecord({
    'transaction.state.log.num.partitions': 3,
    'offsets.topic.num.partitions': 3,
  });
  await operator.create('spread', [
    [1, 2, 3],
    [2, 3, 1],
    [3, 1, 2],
  ]);
  const producers = [0, 1, 2].map((i) => operator.client.producer({ transactionalId: `shop-${i}` }));
  const commitAll = () =>
    Promise.all(
      producers.map(async (producer, i) => {
        const transaction = await producer.transaction();
        for (const partition of [0, 1, 2]) await transaction.send({ topic: 'spread', partition, value: 'paid' });
        await transaction.commit();
        await operator.client
          .admin()
          .alterGroupOffsets(`group-${i}`, [{ topic: 't', partition: 0, offset: 1n }])
          .orThrow();
      }),
    );
  await sim.complete(commitAll());
  sim.network.cut(`b${a}`, `b${b}`);
  await sim.complete(commitAll().then(commitAll), 20_000);
  await sim.complete(commitAll().then(commitAll), 2_000);
  for (const id of cluster.brokerIds) {
    const channel = await sim.complete(cluster.rpc.connect(cluster.addressOf(id)));
    const topics = [
      { name: `at-${id}`, topicId: '', numPartitions: 1, replicationFactor: 1, assignments: [], configs: {} },
    ];
    const response = await sim.complete(
      channel.call(brokerMethods.createTopics, { topics, timeoutMs: 2_000, validateOnly: false }),
    );
    expect(response.topics).toMatchObject([{ errorCode: 0 }]);
  }
});
