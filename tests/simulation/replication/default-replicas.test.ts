import { type Admin, Client, type NewTopic } from '@naru/client';
import { openSession } from '@naru/coordinator-client';
import { expect, test } from 'vitest';
import { paths } from '../../../services/broker/src/metadata/znode-paths.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

let cluster: SimulatedCluster;
let client: Client;
let admin: Admin;

/** Starts three brokers with default settings, of which the cluster knows only the first `known`. */
async function start(known = 3, brokerConfig: Record<string, unknown> = {}): Promise<void> {
  cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig });
  client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
  admin = client.admin();
  for (const id of cluster.brokerIds.slice(known)) {
    await stop(id);
    await cluster.sim.complete(admin.unregisterBroker(id));
  }
}

async function stop(id: number): Promise<void> {
  await cluster.sim.complete(cluster.closeBroker(id));
  cluster.crashBroker(id);
  await cluster.sim.runFor(1_000);
}

async function create(...topics: NewTopic[]): Promise<void> {
  await cluster.sim.complete(admin.createTopics(topics).orThrow());
  await cluster.sim.runFor(500);
}

async function join(id: number): Promise<void> {
  await cluster.restartBroker(id);
  await cluster.sim.runFor(5_000);
}

function factorsOf(topic: string): number[] {
  const { partitions = [] } = cluster.broker(1).publisher.image.topics.get(topic) ?? {};
  return [...new Set(partitions.map(({ replicas, adding }) => replicas.length - adding.length))];
}

/** Without retries, so that a single refusal shows. */
async function isAcknowledged(topic: string): Promise<boolean> {
  const producer = client.producer({ retries: 0, 'enable.idempotence': false });
  const sent = producer.send({ topic, value: 'v' }).then(
    () => true,
    (error: Error) => (error.name === 'NotEnoughReplicasError' ? false : Promise.reject(error)),
  );
  return cluster.sim.complete(sent.finally(() => producer.close()));
}

async function described(type: 'topic' | 'broker', name: string, setting = 'min.insync.replicas'): Promise<unknown> {
  const [config] = await cluster.sim.complete(admin.describeConfigs([{ type, name }]).orThrow());
  const entry = config?.entries.find((each) => each.name === setting);
  expect(entry?.isDefault).toBe(true);
  return entry?.value;
}

test('three brokers keep three copies, and acknowledge no single one', async () => {
  await start();
  const stated = { name: 'stated', configs: { 'min.insync.replicas': 1 } };
  await create({ name: 't' }, { name: 'pair', assignments: [[1, 2]] }, stated);
  expect(factorsOf('t')).toEqual([3]);
  expect([await described('topic', 't'), await described('topic', 'pair')]).toEqual(['2', '1']);
  expect(await described('broker', '1')).toBe('2');
  expect(await described('broker', '1', 'default.replication.factor')).toBe('3');
  await stop(3);
  expect(await isAcknowledged('t')).toBe(true);
  await stop(2);
  await create({ name: 'during-outage' });
  for (const topic of ['t', 'during-outage']) expect(await isAcknowledged(topic)).toBe(false);
  for (const topic of ['pair', 'stated']) expect(await isAcknowledged(topic)).toBe(true);
  await join(2);
  for (const topic of ['t', 'during-outage']) expect(await isAcknowledged(topic)).toBe(true);
});

test('only topics without stated replicas gain them as brokers join, and writes continue', async () => {
  await start(1);
  await create({ name: 't', partitions: 4 }, { name: 'moved' }, { name: 'extended' });
  await create({ name: 'stated', replicationFactor: 1 }, { name: 'assigned', assignments: [[1]] });
  await cluster.sim.complete(
    admin.alterPartitionReassignments([{ topic: 'moved', partition: 0, replicas: [1] }]).orThrow(),
  );
  await cluster.sim.complete(admin.createPartitions([{ topic: 'extended', count: 2, assignments: [[1]] }]).orThrow());
  expect([await described('topic', 't'), await isAcknowledged('t')]).toEqual(['1', true]);
  const producer = client.producer({ retries: 0, 'enable.idempotence': false });
  let isGrowing = true;
  const writing = (async () => {
    for (let count = 0; isGrowing; count++) {
      await producer.send({ topic: 't', partition: count % 4, value: 'v' });
      await new Promise<void>((resolve) => cluster.sim.at(50, resolve));
    }
  })();
  await join(2);
  expect(factorsOf('t')).toEqual([2]);
  await join(3);
  isGrowing = false;
  await cluster.sim.complete(writing);
  expect([factorsOf('t'), await described('topic', 't')]).toEqual([[3], '2']);
  for (const topic of ['stated', 'assigned', 'moved', 'extended']) expect(factorsOf(topic)).toEqual([1]);
  await stop(2);
  await stop(3);
  expect(await isAcknowledged('t')).toBe(false);
});

test('a configured default factor is kept', async () => {
  await start(1, { 'default.replication.factor': 1 });
  await create({ name: 't' });
  await join(2);
  expect(factorsOf('t')).toEqual([1]);
});

test('replicas that cannot be added do not stop writes, and the factor can be lowered', async () => {
  await start();
  await create({ name: 'growing', assignments: [[1]] }, { name: 'shrinking' });
  const goal = { kind: 'replication-factor', topics: ['shrinking'], replicationFactor: 1 } as const;
  expect((await cluster.sim.complete(admin.rebalancer.plan(goal))).moves).toHaveLength(1);
  await stop(2);
  await stop(3);
  const moves = [
    { topic: 'growing', partition: 0, replicas: [1, 2, 3] },
    { topic: 'shrinking', partition: 0, replicas: [1] },
  ];
  await cluster.sim.complete(admin.alterPartitionReassignments(moves).orThrow());
  await cluster.sim.runFor(1_000);
  for (const { topic } of moves) expect(await isAcknowledged(topic)).toBe(true);
});

test.each([
  ['has returned with this release', () => join(3).then(() => stop(3))],
  ['has been away for an hour', () => cluster.sim.runFor(3_601_000).then(() => create({ name: 'other' }))],
])('one copy suffices until the last broker of an earlier release %s', async (_, endUpgrade) => {
  await start();
  await create({ name: 't' });
  const session = await cluster.sim.complete(openSession(cluster.client.runtime, { servers: ['c1:2181'] }));
  const path = paths.broker(3);
  const node = await cluster.sim.complete(session.getData(path));
  const data = Buffer.from(String(Buffer.from(node?.data ?? [])).replace('derived_min_isr', 'unknown'));
  await cluster.sim.complete(session.write([{ kind: 'set-data', path, data, version: -1 }]));
  await cluster.sim.runFor(500);
  await stop(2);
  cluster.crashBroker(3);
  await cluster.sim.runFor(30_000);
  expect([await described('topic', 't'), await isAcknowledged('t')]).toEqual(['1', true]);
  await endUpgrade();
  expect([await described('topic', 't'), await isAcknowledged('t')]).toEqual(['2', false]);
});
