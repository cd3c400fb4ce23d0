import {
  decodeSnapshotFile,
  encodeSnapshotFile,
  fetchState,
  type RestoreOptions,
  restoreCoordinator,
} from '@naru/coordinator';
import { forceElection } from '@naru/coordinator-client';
import { expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, replicaBytes, SequentialProducer } from '../workload.ts';
import { Operator } from './operator.ts';

const noBackup = { 'metadata.backup.delay.ms': -1 };

async function restore(operator: Operator, options: RestoreOptions = {}, ids = [1]): Promise<void> {
  const { cluster } = operator;
  for (const coordinator of cluster.coordinators) cluster.crashCoordinator(coordinator.status().nodeId);
  for (const id of ids) await operator.on(id, (client) => restoreCoordinator(client, options));
  for (const id of ids) await cluster.restartCoordinator(id);
}

async function untilRegistered({ cluster }: Operator, count = 3): Promise<void> {
  const generation = () => cluster.coordinators[0]?.tree().get('/recovery')?.stat.czxid ?? Number.NaN;
  await cluster.sim.runUntil(
    () => cluster.brokers.filter(({ self }) => self && self.brokerEpoch > generation()).length === count,
  );
  await cluster.sim.runFor(2_000);
  expect(cluster.failures).toEqual([]);
}

async function move(operator: Operator, topic: string, replicas: number[]): Promise<void> {
  await operator.admin((admin) => admin.alterPartitionReassignments([{ topic, partition: 0, replicas }]).orThrow());
  await operator.cluster.sim.runUntil(() => operator.cluster.isrOf(topic, 0).join() === replicas.join());
}

const topicOf = ({ cluster }: Operator, name: string) => cluster.broker(2).publisher.image.topics.get(name);

test.each([
  { brokers: 'running', config: {}, restarts: false, retention: '999999999999' },
  { brokers: 'restarted', config: {}, restarts: true, retention: '999999999999' },
  { brokers: 'restarted without a backup', config: noBackup, restarts: true, retention: '-1' },
])(
  'everything that is newer than the snapshot survives, with brokers $brokers',
  async ({ config, restarts, retention }) => {
    const operator = await Operator.start(1, config);
    const { cluster } = operator;
    await operator.create('grown', [[1, 2, 3]]);
    await operator.create('moved', [[1]]);
    await operator.create('again', [[1], [2], [3]]);
    const snapshot = decodeSnapshotFile('file', encodeSnapshotFile(await operator.on(1, fetchState)));
    await operator.create('new', [[2, 3]], { 'retention.ms': '999999999999' });
    await operator.admin((admin) => admin.createPartitions([{ topic: 'grown', count: 2 }]).orThrow());
    await operator.admin((admin) => admin.deleteTopics(['again']).orThrow());
    await operator.create('again', [[3, 1]]);
    await move(operator, 'moved', [3]);
    const partitions = Object.entries({ grown: 1, moved: 0, again: 0, new: 0 });
    for (const [topic, partition] of partitions) await operator.send(topic, 'before', partition);
    await cluster.sim.runFor(1_500);
    // The second restore of the same snapshot must not reuse the epochs of the first.
    const expected = ['before'];
    for (const value of ['first', 'second']) {
      const epoch = topicOf(operator, 'new')?.partitions[0]?.state?.leaderEpoch ?? Number.NaN;
      if (restarts) for (const id of cluster.brokerIds) cluster.losePowerOfBroker(id);
      await restore(operator, { snapshot });
      if (restarts) for (const id of cluster.brokerIds) cluster.restartLater(id);
      await untilRegistered(operator);
      expected.push(value);
      for (const [topic, partition] of partitions) {
        await operator.send(topic, value, partition);
        expect(await operator.read(topic, partition), topic).toEqual(expected);
      }
      expect(topicOf(operator, 'new')?.partitions[0]?.state?.leaderEpoch).toBeGreaterThan(epoch);
    }
    expect(topicOf(operator, 'new')?.config.get('retention.ms')).toBe(retention);
    expect(topicOf(operator, 'again')?.partitions).toHaveLength(1);
    await operator.admin((admin) => admin.deleteTopics(['again', 'new']).orThrow());
  },
);

/** The snapshot has all brokers in sync, but only broker 3 has the last record. Brokers 1 and 2 return. */
async function withStaleIsr(config = {}): Promise<Operator> {
  const operator = await Operator.start(2, config);
  const { cluster } = operator;
  await operator.create('t', [[1, 2, 3]], { 'min.insync.replicas': '1' });
  await operator.create('moved', [[1]]);
  await operator.send('t', 'on all');
  await operator.send('moved', 'moved to 3');
  const snapshot = await operator.on(1, fetchState);
  await move(operator, 'moved', [3]);
  for (const id of [1, 2]) cluster.crashBroker(id);
  await operator.send('t', 'only on 3');
  cluster.crashBroker(3);
  await restore(operator, { snapshot });
  for (const id of [1, 2]) cluster.restartLater(id);
  await cluster.sim.runFor(20_000);
  expect(cluster.brokers).toHaveLength(0);
  return operator;
}

test('a stale ISR elects no leader: the recovery waits for the broker with the acknowledged record', async () => {
  const operator = await withStaleIsr();
  operator.cluster.restartLater(3);
  await untilRegistered(operator);
  expect(await operator.read('t')).toEqual(['on all', 'only on 3']);
});

test('a broker that was declared lost and returns quarantines its records instead of deleting them', async () => {
  const operator = await withStaleIsr(noBackup);
  const { cluster } = operator;
  await operator.on(1, (client) => restoreCoordinator(client, { lostBrokers: [3] }));
  await untilRegistered(operator, 2);
  await operator.send('t', 'after');
  await cluster.restartBroker(3);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).length === 3);
  expect(await operator.read('t')).toEqual(['on all', 'after']);
  const names = await cluster.sim.complete(cluster.node('b3').runtime.disk.list('/data'));
  expect(names.filter((name) => name.endsWith('-stray')).map((name) => name.split('.')[0])).toEqual(['moved-0', 't-0']);
});

test('the old majority serves no broker, and joins the new quorum when it can be reached', async () => {
  const operator = await Operator.start(3);
  const { cluster } = operator;
  const { sim } = cluster;
  await restore(operator);
  await untilRegistered(operator);
  await operator.create('new', [[1, 2, 3]]);
  cluster.crashCoordinator(1);
  for (const id of [2, 3]) await cluster.restartCoordinator(id);
  const hasLeader = () => cluster.coordinators.some((each) => each.status().role === 'leader');
  await sim.runFor(15_000);
  expect(hasLeader()).toBe(false);
  for (const id of [2, 3, 2, 3]) {
    await sim.complete(forceElection(cluster.client.runtime, `c${id}:2181`));
    await sim.runFor(1_000);
  }
  expect(hasLeader()).toBe(true);
  cluster.losePowerOfBroker(1);
  cluster.restartLater(1);
  await sim.runFor(15_000);
  expect(cluster.coordinators[0]?.tree().children('/brokers/ids')).toEqual([]);
  await cluster.restartCoordinator(1);
  await operator.untilVoters(1, 2, 3);
  await untilRegistered(operator);
  cluster.crashCoordinator(1);
  await operator.send('new', 'value');
});

test('without any metadata, the topics come from the brokers', async () => {
  const operator = await Operator.start(4);
  const { cluster } = operator;
  await operator.create('t', [[1, 2, 3]]);
  await operator.send('t', 'before');
  const { clusterId } = cluster.broker(1).publisher.image;
  cluster.losePowerOfAll();
  for (const id of [1, 2, 3]) cluster.node(`c${id}`).disk.replace();
  await expect(restore(operator)).rejects.toThrow('holds no metadata');
  // The emptied majority starts first, and forms a quorum of its own.
  for (const id of [2, 3]) await cluster.restartCoordinator(id);
  await operator.untilVoters(1, 2, 3);
  await operator.on(1, (client) => restoreCoordinator(client, { clusterId, brokers: [1, 2, 3] }));
  await cluster.restartCoordinator(1);
  await cluster.sim.runFor(2_000);
  for (const id of [1, 2, 3]) cluster.restartLater(id);
  await operator.untilVoters(1, 2, 3);
  await operator.send('t', 'after');
  expect(await operator.read('t')).toEqual(['before', 'after']);
});

test('a working quorum, a snapshot of another cluster and a damaged snapshot are refused', async () => {
  const foreign = await (await Operator.start(5)).on(1, fetchState);
  const operator = await Operator.start(6);
  const { cluster } = operator;
  await operator.create('t', [[1, 2, 3]]);
  await expect(operator.on(1, restoreCoordinator)).rejects.toThrow('the quorum is working');
  await expect(restore(operator, { snapshot: foreign })).rejects.toThrow('belongs to another cluster');
  // An empty directory cannot tell, but the other coordinators and the brokers can.
  cluster.node('c1').disk.replace();
  await restore(operator, { snapshot: foreign });
  await cluster.restartCoordinator(2);
  await cluster.sim.runFor(5_000);
  expect(cluster.coordinators[1]?.tree().get('/recovery')).toBeUndefined();
  expect(JSON.stringify(cluster.broker(1).conditions)).toContain('a coordinator of another cluster');
  cluster.crashBroker(1);
  await expect(cluster.restartBroker(1)).rejects.toThrow('the coordinators were restored as cluster');

  const bytes = encodeSnapshotFile(foreign);
  for (let at = 0; at < bytes.length; at++) {
    for (const damaged of [bytes.subarray(0, at), bytes.with(at, (bytes[at] as number) ^ (1 << (at % 8)))]) {
      expect(() => decodeSnapshotFile('file', damaged)).toThrow(/^file is (damaged|not a snapshot)/);
    }
  }
});

const seeds = testSeeds([0, 1]);

test.each(seeds)(
  'no acknowledged record is lost when nodes fail before and during a restore, seed %i',
  async (seed) => {
    const cluster = await SimulatedCluster.start({ seed, slowdown: 5, brokerConfig: seed % 3 === 0 ? noBackup : {} });
    const operator = new Operator(cluster);
    const { sim } = cluster;
    const random = sim.random.fork('faults');
    await operator.create('old', [[1, 2, 3]], { 'min.insync.replicas': '2' });
    const snapshot = await operator.on(1, fetchState);
    await operator.create('new', [[3, 2, 1]], { 'min.insync.replicas': '2' });
    const producers = ['old', 'new'].map((topic) => [topic, new SequentialProducer(cluster, topic, 0)] as const);
    for (const [, producer] of producers) producer.start();
    const disturb = async (): Promise<void> => {
      await sim.runFor(random.nextInt(600));
      const id = 1 + random.nextInt(3);
      cluster.losePowerOfBroker(id);
      await sim.runFor(random.nextInt(1_500));
      cluster.restartLater(id);
    };
    await disturb();
    // Operators of etcd are used to restoring every member.
    const restored = seed % 2 === 0 ? [1] : [1, 2, 3];
    await restore(operator, { snapshot }, restored);
    if (restored.length === 1) for (const id of [2, 3]) await cluster.restartCoordinator(id);
    await disturb();
    cluster.crashCoordinator(1);
    await cluster.restartCoordinator(1);
    await disturb();
    await operator.untilVoters(1, 2, 3);
    await untilRegistered(operator);
    await sim.complete(Promise.all(producers.map(([, producer]) => producer.stop())));
    for (const [topic, { acked }] of producers) {
      await sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
      await operator.send(topic, 'last');
      const values = await sim.complete(readAll(cluster, topic, 0));
      expect(acked.length).toBeGreaterThan(0);
      expect(acked.filter(({ offset, value }) => values.get(offset) !== value)).toEqual([]);
      expect(new Set((await sim.complete(replicaBytes(cluster, topic, 0))).values()).size).toBe(1);
    }
  },
);

test('the recovery waits for an offline data directory', async () => {
  const operator = await Operator.start(7, { 'log.dirs': '/a,/b' });
  const { cluster } = operator;
  await operator.create('t', [[3], [3]]);
  for (const partition of [0, 1]) await operator.send('t', 'value', partition);
  const volume = cluster.node('b3').disk.volume('/b');
  volume.unmount();
  await cluster.sim.runFor(5_000);
  await restore(operator);
  await cluster.sim.runFor(20_000);
  expect(
    cluster
      .broker(1)
      .conditions.map(({ text }) => text)
      .join(),
  ).toContain('wait for the logs of broker 3');
  cluster.crashBroker(3);
  volume.heal();
  cluster.restartLater(3);
  await untilRegistered(operator);
  for (const partition of [0, 1]) expect(await operator.read('t', partition)).toEqual(['value']);
});
