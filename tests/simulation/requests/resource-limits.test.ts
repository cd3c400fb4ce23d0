import { brokerMethods, replicationMethods } from '@naru/rpc';
import { sharesOf } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, SequentialProducer } from '../workload.ts';

const topic = 'events';
const openFilesMax = 128;
const brokerConfig = { 'replica.lag.time.max.ms': 2_000, 'log.flush.offset.checkpoint.interval.ms': 500 };

async function produce(cluster: SimulatedCluster, partitions: number): Promise<SequentialProducer[]> {
  const producers = Array.from({ length: partitions }, (_, i) => new SequentialProducer(cluster, topic, i));
  for (const producer of producers) producer.start();
  await untilMore(cluster, producers);
  return producers;
}

async function untilMore(cluster: SimulatedCluster, producers: readonly SequentialProducer[]): Promise<void> {
  const before = producers.map(({ acked }) => acked.length);
  await cluster.sim.runUntil(() => producers.every(({ acked }, i) => acked.length >= (before[i] as number) + 3));
}

function stop(cluster: SimulatedCluster, producers: readonly SequentialProducer[]): Promise<unknown> {
  return cluster.sim.complete(Promise.all(producers.map((producer) => producer.stop())));
}

async function untilInSync(cluster: SimulatedCluster, name: string, partitions: number): Promise<void> {
  for (let i = 0; i < partitions; i++) {
    await cluster.untilLed(name, i);
    const isOpen = (id: number): boolean => cluster.broker(id).replicas.find(name, '', i).kind === 'partition';
    await cluster.sim.runUntil(() => cluster.isrOf(name, i).length === 3 && cluster.brokerIds.every(isOpen));
  }
}

async function expectAllRecords(cluster: SimulatedCluster, producers: readonly SequentialProducer[]): Promise<void> {
  await untilInSync(cluster, topic, producers.length);
  await cluster.sim.runFor(1_000);
  for (const [partition, { acked }] of producers.entries()) {
    const values = await cluster.sim.complete(readAll(cluster, topic, partition));
    for (const { value, offset } of acked) expect(values.get(offset)).toBe(value);
  }
  expect(cluster.failures).toEqual([]);
}

describe('few file descriptors (row 74)', () => {
  test('more partitions than descriptors keep their records through a power loss', async () => {
    const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig, openFilesMax });
    const partitions = sharesOf(openFilesMax).files + 8;
    for (const id of cluster.brokerIds) cluster.node(`b${id}`).descriptors.openFilesMax = partitions - 4;
    await cluster.createTopic(topic, partitions, 3, { 'min.insync.replicas': '2' });
    const producers: SequentialProducer[] = [];
    // Each producer has a connection of its own, and those are limited too.
    for (let first = 0; first < partitions; first += 20) {
      const some = Array.from({ length: 20 }, (_, i) => new SequentialProducer(cluster, topic, first + i));
      for (const producer of some) producer.start();
      await untilMore(cluster, some);
      await stop(cluster, some);
      producers.push(...some);
    }
    cluster.losePowerOfAll();
    await cluster.restartAll();
    await expectAllRecords(cluster, producers);
  });

  test('a listener that clients have filled rejects clients with the reason, and accepts brokers', async () => {
    const cluster = await SimulatedCluster.start({ seed: 2, coordinators: 1, brokerConfig, openFilesMax });
    const { sim } = cluster;
    await cluster.createTopic(topic, 1, 3, { 'min.insync.replicas': '2' });
    const leader = await cluster.untilLed(topic, 0);
    const follower = cluster.brokerIds.find((id) => id !== leader) as number;
    cluster.crashBroker(follower);
    await sim.runUntil(() => cluster.isrOf(topic, 0).length === 2);
    await stop(cluster, await produce(cluster, 1));
    const ask = async (): Promise<string> => {
      const channel = await cluster.rpc.connect(cluster.addressOf(leader));
      return channel.call(brokerMethods.metadata, brokerMethods.metadata.request.decode(new Uint8Array(0))).then(
        () => 'served',
        (error: Error) => error.message,
      );
    };
    const responses: string[] = [];
    for (let i = 0; i < 30; i++) responses.push(await sim.complete(ask()));
    expect(responses[0]).toBe('served');
    expect(responses.at(-1)).toContain('limit of 128 open files allows 16 connections');
    const peer = await sim.complete(cluster.rpc.connect(cluster.addressOf(leader)));
    const probe = peer.call(replicationMethods.probe, { brokerId: follower, isSuspicious: false });
    await expect(sim.complete(probe)).resolves.toBeDefined();
    await sim.runFor(3_000);
    expect(cluster.broker(leader).conditions.map(({ name }) => name)).toContain('descriptors-exhausted');
    await cluster.restartBroker(follower);
    await sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
    expect(await sim.complete(ask())).not.toBe('served');
  });

  test('a broker for which the system has no descriptor is not a failed one', async () => {
    const cluster = await SimulatedCluster.start({ seed: 3, coordinators: 1, brokerConfig, openFilesMax });
    await cluster.createTopic(topic, 3, 3, { 'min.insync.replicas': '2' });
    const producers = await produce(cluster, 3);
    cluster.node('b2').descriptors.openFilesMax = 0;
    await cluster.createTopic('other', 3, 3);
    await cluster.sim.runFor(1_500);
    await stop(cluster, producers);
    cluster.node('b2').descriptors.openFilesMax = Number.POSITIVE_INFINITY;
    await untilInSync(cluster, 'other', 3);
    await expectAllRecords(cluster, producers);
  });
});

describe('a full disk (row 74)', () => {
  test.each([0, 30, 60, 200])(
    'with %i bytes left, a new topic and an election wait for disk space',
    async (freeBytes) => {
      const cluster = await SimulatedCluster.start({ seed: freeBytes, coordinators: 1, brokerConfig });
      await cluster.createTopic(topic, 3, 3, { 'min.insync.replicas': '2' });
      const producers = await produce(cluster, 3);
      await stop(cluster, producers);
      for (const id of cluster.brokerIds) cluster.node(`b${id}`).disk.fillUpAfter(freeBytes);
      await cluster.createTopic('other', 6, 3);
      await cluster.sim.runFor(1_000);
      cluster.crashBroker(3);
      await cluster.sim.runFor(10_000);
      await cluster.restartBroker(3);
      await cluster.sim.runFor(3_000);
      expect(cluster.failures).toEqual([]);
      for (const id of cluster.brokerIds) cluster.node(`b${id}`).disk.fillUpAfter(Number.POSITIVE_INFINITY);
      await untilInSync(cluster, 'other', 6);
      await expectAllRecords(cluster, producers);
    },
  );

  test('a replica whose log could not be created gets its role without a change of the metadata', async () => {
    const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1 });
    const { disk } = cluster.node('b1');
    const isOpen = () => cluster.broker(1).replicas.find(topic, '', 0).kind === 'partition';
    disk.fillUpAfter(0);
    await cluster.createTopic(topic, 1, 1);
    await cluster.sim.runFor(1_000);
    expect(isOpen()).toBe(false);
    cluster.sim.network.cut('b1', 'c1');
    disk.fillUpAfter(Number.POSITIVE_INFINITY);
    await cluster.sim.runUntil(isOpen, 1_500);
  });

  test('a topic can be deleted to free disk space, and created again', async () => {
    const cluster = await SimulatedCluster.start({ seed: 4, coordinators: 1, brokerConfig });
    const { sim } = cluster;
    await cluster.createTopic(topic, 2, 3);
    await stop(cluster, await produce(cluster, 2));
    await sim.runFor(1_000);
    const { disk } = cluster.node('b2');
    disk.fillUpAfter(0);
    const channel = await sim.complete(cluster.rpc.connect(cluster.addressOf(1)));
    await sim.complete(channel.call(brokerMethods.deleteTopics, { names: [topic], timeoutMs: 5_000 }));
    await sim.runUntil(() => ![...disk.files().keys()].some((path) => path.includes(topic)), 5_000);
    disk.fillUpAfter(Number.POSITIVE_INFINITY);
    await cluster.createTopic(topic, 2, 3);
    const producers = await produce(cluster, 2);
    await stop(cluster, producers);
    await expectAllRecords(cluster, producers);
  });
});
