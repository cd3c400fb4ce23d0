import type { Broker } from '@naru/broker';
import { Client } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, replicaBytes, SequentialProducer } from '../workload.ts';

const topic = 'events';

type Partition = NonNullable<ReturnType<Broker['replicas']['partitionById']>>;

/** Collects the ISR, as broker ids, of every version of the partition's state. */
function watchIsr(cluster: SimulatedCluster): (readonly number[])[] {
  const seen: (readonly number[])[] = [];
  const witness = cluster.brokers[0];
  witness?.publisher.subscribe((image) => {
    const state = image.topics.get(topic)?.partitions[0]?.state;
    const ids = state?.isr.map((member) => member.brokerId) ?? [];
    if (JSON.stringify(ids) !== JSON.stringify(seen.at(-1))) seen.push(ids);
  });
  return seen;
}

async function readToDamage(log: Partition['log']): Promise<void> {
  for (let offset = 0; ; ) {
    const result = await log.read(offset, 1_000_000, log.logEndOffset);
    if (result.kind !== 'batches') return;
    offset = result.nextOffset;
  }
}

interface Damaged {
  readonly cluster: SimulatedCluster;
  readonly producer: SequentialProducer;
  readonly victim: number;
}

/**
 * Flips a bit of an early batch on one replica's disk. Nothing is served from memory, so that the damage is noticed.
 */
async function damaged(seed: number, whose: 'leader' | 'follower', checkpointMs = 10): Promise<Damaged> {
  const brokerConfig = {
    'log.memory.bytes': 0,
    'replica.lag.time.max.ms': 3_000,
    'log.flush.offset.checkpoint.interval.ms': checkpointMs,
  };
  const cluster = await SimulatedCluster.start({ seed, brokerConfig });
  await cluster.createTopic(topic, 1, 3, { 'min.insync.replicas': '2' });
  const producer = new SequentialProducer(cluster, topic, 0);
  producer.start();
  await cluster.sim.runUntil(() => producer.acked.length >= 30);
  const leader = cluster.leaderOf(topic, 0) as number;
  const victim = whose === 'leader' ? leader : (cluster.brokerIds.find((id) => id !== leader) as number);
  const { disk } = cluster.node(`b${victim}`);
  const file = [...disk.files()]
    .map(([path]) => path)
    .find((path) => path.endsWith(`${topic}-0/00000000000000000000.log`));
  disk.flipBit(file as string, 8 * 200);
  return { cluster, producer, victim };
}

async function expectWhole({ cluster, producer, victim }: Damaged): Promise<void> {
  const before = producer.acked.length;
  await cluster.sim.runUntil(() => producer.acked.length >= before + 10);
  await cluster.sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
  await cluster.sim.runUntil(() => cluster.broker(victim).replicas.damaged.length === 0);
  await cluster.sim.complete(producer.stop());
  await cluster.sim.runFor(2_000);
  const values = await cluster.sim.complete(readAll(cluster, topic, 0));
  for (const { value, offset } of producer.acked) expect(values.get(offset)).toBe(value);
  const replicas = await cluster.sim.complete(replicaBytes(cluster, topic, 0));
  expect(new Set(replicas.values()).size, 'L7').toBe(1);
  for (const broker of cluster.brokers) {
    const registered = cluster.broker(victim).publisher.image.brokers.get(broker.id);
    expect(registered?.damaged.size, 'no replica is registered as damaged').toBe(0);
  }
  const names = await cluster.sim.complete(cluster.node(`b${victim}`).runtime.disk.list('/data'));
  expect(
    names.filter((name) => name.includes('stray')),
    'what was damaged is kept for people',
  ).toHaveLength(1);
}

describe('a replica whose stored log is damaged (rows 21, 57, 58)', () => {
  test('a leader that reads the corrupt batch does not serve it, resigns, and is repaired from the others', async () => {
    const run = await damaged(21, 'leader');
    const failed = await run.cluster.sim.complete(
      readAll(run.cluster, topic, 0).catch((error: Error) => error.message),
    );
    expect(failed).toMatch(/fetch at \d+: 56/);
    await run.cluster.sim.runUntil(() => run.cluster.leaderOf(topic, 0) !== run.victim);
    await expectWhole(run);
  });

  test('a follower that finds it at startup is repaired before it may lead', async () => {
    const run = await damaged(22, 'follower');
    run.cluster.crashBroker(run.victim);
    await run.cluster.restartBroker(run.victim);
    await expectWhole(run);
  });

  test('an uncertain end is quarantined before it is fetched again', async () => {
    const run = await damaged(22, 'follower', 60_000);
    const { cluster, victim } = run;
    const { disk } = cluster.node(`b${victim}`);
    cluster.crashBroker(victim);
    // The replay would repair the batch.
    disk.restore(new Map([...disk.image()].filter(([path]) => !path.endsWith('.journal'))));
    await cluster.restartBroker(victim);
    await expectWhole(run);
  });

  test('a broker that deletes the damaged log of a removed replica at startup no longer registers it', async () => {
    const { cluster, victim, producer } = await damaged(22, 'follower');
    const { sim } = cluster;
    await sim.complete(producer.stop());
    cluster.crashBroker(victim);
    const replicas = cluster.brokerIds.filter((id) => id !== victim);
    const { runtime } = cluster.client;
    const admin = new Client({ bootstrapServers: `b${replicas[0]}:9092`, runtime, logger: false }).admin();
    await sim.complete(admin.alterPartitionReassignments([{ topic, partition: 0, replicas }]).orThrow());
    await sim.runFor(1_000);
    await cluster.restartBroker(victim);
    await sim.runFor(1_000);
    expect(cluster.broker(victim).publisher.image.brokers.get(victim)?.damaged.size).toBe(0);
  });

  test('a follower keeps its damaged log for as long as the ISR names it', async () => {
    const run = await damaged(24, 'follower');
    const { cluster, victim } = run;
    for (const id of cluster.coordinatorIds) cluster.sim.network.cut(`b${victim}`, `c${id}`);
    const found = cluster.broker(victim).replicas.find(topic, '', 0);
    if (found.kind === 'partition') await cluster.sim.complete(readToDamage(found.partition.log));
    await cluster.sim.runFor(500);
    expect(cluster.isrOf(topic, 0)).toContain(victim);
    expect([...cluster.node(`b${victim}`).disk.files().keys()].filter((path) => path.includes('stray'))).toEqual([]);
    for (const id of cluster.coordinatorIds) cluster.sim.network.heal(`b${victim}`, `c${id}`);
    await expectWhole(run);
  });

  test('a follower that repairs its log leaves and rejoins the ISR exactly once', async () => {
    const run = await damaged(23, 'follower');
    const { cluster, victim, producer } = run;
    const isrs = watchIsr(cluster);
    const found = cluster.broker(victim).replicas.find(topic, '', 0);
    if (found.kind === 'partition') await cluster.sim.complete(readToDamage(found.partition.log));
    const acked = producer.acked.length;
    await cluster.sim.runUntil(() => producer.acked.length >= acked + 100);
    await expectWhole(run);
    const joinsAndLeaves = isrs.map((ids) => ids.includes(victim));
    expect(joinsAndLeaves.filter((isIn, i) => i > 0 && isIn !== joinsAndLeaves[i - 1])).toEqual([false, true]);
  });
});

describe('row 57: the position of a discarded log does not admit the new log to the ISR', () => {
  const logOf = ({ cluster, victim }: Damaged) => cluster.broker(victim).replicas.hosted[0]?.partition?.log;

  /** The victim finds its damage and cannot fetch, so the leader knows only the position of the old log. */
  async function expectNoEmptyMember(run: Damaged, afterRepair = () => {}): Promise<void> {
    const { cluster, victim, producer } = run;
    const leader = cluster.leaderOf(topic, 0) as number;
    cluster.sim.network.cut(`b${victim}`, `b${leader}`);
    await cluster.sim.complete(readToDamage(logOf(run) as Partition['log']));
    await cluster.sim.runUntil(() => logOf(run)?.logEndOffset === 0);
    afterRepair();
    await cluster.sim.runFor(1_000);
    expect(cluster.isrOf(topic, 0)).not.toContain(victim);
    expect(cluster.leaderOf(topic, 0)).toBe(leader);
    cluster.sim.network.heal(`b${victim}`, `b${leader}`);
    await cluster.sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
    expect(logOf(run)?.logEndOffset).toBeGreaterThanOrEqual(producer.acked.length);
  }

  test('after the controller has removed the replica from the ISR', async () => {
    const run = await damaged(25, 'follower');
    await run.cluster.sim.complete(run.producer.stop());
    await expectNoEmptyMember(run);
  });

  test('while the change that adds the replica to the ISR is in flight', async () => {
    const run = await damaged(26, 'follower');
    const { cluster, victim, producer } = run;
    const { network } = cluster.sim;
    const leader = cluster.broker(cluster.leaderOf(topic, 0) as number);
    const inSync = () => leader.replicas.hosted[0]?.partition?.state.leader?.inSync;
    network.cut(`b${victim}`, `b${leader.id}`);
    await cluster.sim.runUntil(() => inSync()?.maximal.length === 2);
    await cluster.sim.complete(producer.stop());
    network.heal(`b${victim}`, `b${leader.id}`);
    await cluster.sim.runUntil(() => inSync()?.maximal.length === 3);
    for (const id of cluster.coordinatorIds) network.cut(`b${leader.id}`, `c${id}`);
    await expectNoEmptyMember(run, () => {
      for (const id of cluster.coordinatorIds) network.heal(`b${leader.id}`, `c${id}`);
    });
  });
});
