import type { Random } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, replicaBytes, SequentialProducer } from '../workload.ts';

const seeds = testSeeds([1, 2, 3, 4, 5, 6]);

const topic = 'events';
const partitions = 3;
const faultsPerRun = 12;

type Fault = (cluster: SimulatedCluster, random: Random) => void;

function pick<Item>(items: readonly Item[], random: Random): Item {
  return items[random.nextInt(items.length)] as Item;
}

function running(cluster: SimulatedCluster): readonly number[] {
  return cluster.brokerIds.filter((id) => cluster.node(`b${id}`).alive);
}

/**
 * At most one of three coordinators is down at a time. Without a majority no change is possible, which other tests
 * cover.
 */
const faults: Readonly<Record<string, Fault>> = {
  crash: (cluster, random) => {
    const alive = running(cluster);
    if (alive.length > 0) cluster.crashBroker(pick(alive, random));
  },
  powerLoss: (cluster, random) => {
    const alive = running(cluster);
    if (alive.length > 0) cluster.losePowerOfBroker(pick(alive, random));
  },
  bounce: (cluster, random) => {
    const alive = running(cluster);
    if (alive.length === 0) return;
    const id = pick(alive, random);
    cluster.losePowerOfBroker(id);
    cluster.restartLater(id);
  },
  restart: (cluster, random) => {
    const down = cluster.brokerIds.filter((id) => !cluster.node(`b${id}`).alive);
    if (down.length > 0) cluster.restartLater(pick(down, random));
  },
  isolate: (cluster, random) => cluster.sim.network.isolate(`b${pick(cluster.brokerIds, random)}`),
  cutOneWay: (cluster, random) => {
    const [from, to] = [pick(cluster.brokerIds, random), pick(cluster.brokerIds, random)];
    if (from !== to) cluster.sim.network.cut(`b${from}`, `b${to}`, { oneWay: true });
  },
  cutFromCoordinators: (cluster, random) => {
    const id = pick(cluster.brokerIds, random);
    for (const coordinator of cluster.coordinatorIds) cluster.sim.network.cut(`b${id}`, `c${coordinator}`);
  },
  heal: (cluster) => cluster.sim.network.healAll(),
  pause: (cluster, random) => {
    const alive = running(cluster);
    if (alive.length === 0) return;
    const node = cluster.node(`b${pick(alive, random)}`);
    node.pause();
    cluster.sim.at(10 + random.nextInt(9_000), () => node.resume());
  },
  coordinator: (cluster, random) => {
    const down = cluster.coordinatorIds.filter((id) => !cluster.node(`c${id}`).alive);
    if (down.length === 0) cluster.crashCoordinator(pick(cluster.coordinatorIds, random));
  },
};

/**
 * Without flush.before.ack the records are only in page caches, which survive a crashed process but not a loss of
 * power.
 */
const withoutPowerLoss = Object.keys(faults).filter((name) => name !== 'powerLoss' && name !== 'bounce');

async function run(seed: number, flushBeforeAck: boolean): Promise<number> {
  const brokerConfig = { 'replica.lag.time.max.ms': 2_000, 'session.timeout.ms': 2_000 };
  const cluster = await SimulatedCluster.start({ seed, brokerConfig });
  const { sim } = cluster;
  const random = sim.random;
  await cluster.createTopic(topic, partitions, 3, {
    'min.insync.replicas': '2',
    'flush.before.ack': String(flushBeforeAck),
  });
  const producers = Array.from({ length: partitions }, (_, i) => new SequentialProducer(cluster, topic, i));
  for (const producer of producers) producer.start();
  await sim.runFor(200);
  for (let i = 0; i < faultsPerRun; i++) {
    const name = pick(flushBeforeAck ? Object.keys(faults) : withoutPowerLoss, random);
    sim.trace(`fault ${name}`);
    (faults[name] as Fault)(cluster, random);
    await sim.runFor(random.nextInt(4_000));
  }
  // All faults end, and the cluster has to recover.
  sim.network.healAll();
  for (const id of cluster.coordinatorIds) if (!cluster.node(`c${id}`).alive) await cluster.restartCoordinator(id);
  for (const id of cluster.brokerIds) {
    const node = cluster.node(`b${id}`);
    if (node.paused) node.resume();
    if (!node.alive) cluster.restartLater(id);
  }
  const counts = producers.map((producer) => producer.acked.length);
  await sim.runUntil(() => producers.every((p, i) => p.acked.length > (counts[i] as number) + 5), 120_000);
  await sim.runUntil(() => producers.every((_, i) => cluster.isrOf(topic, i).length === 3), 120_000);
  await sim.complete(Promise.all(producers.map((producer) => producer.stop())));
  await sim.runFor(2_000);
  expect(cluster.failures).toEqual([]);
  for (const [partition, producer] of producers.entries()) {
    const values = await sim.complete(readAll(cluster, topic, partition));
    const lost = producer.acked.filter(({ value, offset }) => values.get(offset) !== value);
    expect(lost, `C1: partition ${partition}`).toEqual([]);
    const replicas = await sim.complete(replicaBytes(cluster, topic, partition));
    expect(replicas.size).toBe(3);
    expect(new Set(replicas.values()).size, `L7: partition ${partition}`).toBe(1);
  }
  return producers.reduce((sum, producer) => sum + producer.acked.length, 0);
}

describe('under random faults acknowledged records survive (C1) and all replicas are equal (L7)', () => {
  for (const seed of seeds) {
    // Every third run relies on page caches.
    const flushBeforeAck = seed % 3 !== 0;
    test(`seed ${seed}, flush.before.ack=${flushBeforeAck}`, { timeout: 120_000 }, async () => {
      // A run without writes proves nothing.
      expect(await run(seed, flushBeforeAck)).toBeGreaterThan(100);
    });
  }
});
