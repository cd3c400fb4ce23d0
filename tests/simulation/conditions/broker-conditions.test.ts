import { coordinatorStatus } from '@naru/coordinator-client';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

/** Names of the conditions that the broker reports. */
function conditionsOf(cluster: SimulatedCluster, brokerId: number): readonly string[] {
  return cluster.broker(brokerId).conditions.map(({ name }) => name);
}

function textOf(cluster: SimulatedCluster, name: string): string {
  const all = cluster.brokers.flatMap((broker) => broker.conditions);
  return all.find((condition) => condition.name === name)?.text ?? '';
}

function isQuiet(cluster: SimulatedCluster): boolean {
  return cluster.brokers.every((broker) => broker.conditions.length === 0);
}

/** A user should not have to wait longer than this for a condition. */
const soonMs = 2_000;

describe('brokers report what they wait for', () => {
  test('a healthy cluster reports no conditions, not even while a leader is replaced', async () => {
    const cluster = await SimulatedCluster.start({ seed: 1 });
    await cluster.createTopic('t', 6, 3);
    await cluster.sim.runFor(3_000);
    const reported = new Set<string>();
    cluster.sim.afterEvent(() => {
      for (const broker of cluster.brokers) for (const { name } of broker.conditions) reported.add(name);
    });
    await cluster.sim.complete(cluster.closeBroker(1));
    await cluster.sim.runFor(5_000);
    expect([...reported]).toEqual([]);
  });

  test('coordinators-unreachable while the coordinators have no majority', async () => {
    const cluster = await SimulatedCluster.start({ seed: 2 });
    cluster.crashCoordinator(1);
    cluster.crashCoordinator(2);
    await cluster.sim.runFor(soonMs + 1_000);
    for (const id of cluster.brokerIds) expect(conditionsOf(cluster, id)).toContain('coordinators-unreachable');
    expect(textOf(cluster, 'coordinators-unreachable')).toContain('c1:2181');
    const status = await cluster.sim.complete(coordinatorStatus(cluster.client.runtime, 'c3:2181'));
    expect(status.leaderId).toBe(0);
    await cluster.restartCoordinator(1);
    await cluster.sim.runUntil(() => isQuiet(cluster), 20_000);
  });

  test('partitions-without-leader names the broker that must return', async () => {
    const cluster = await SimulatedCluster.start({ seed: 3 });
    await cluster.createTopic('t', 3, 1);
    await cluster.untilLed('t', 0);
    const leader = cluster.leaderOf('t', 0) as number;
    cluster.crashBroker(leader);
    await cluster.sim.runUntil(() => textOf(cluster, 'partitions-without-leader') !== '', 10_000);
    expect(textOf(cluster, 'partitions-without-leader')).toContain(`t-0 (waits for broker ${leader})`);
    const tellers = cluster.brokers.filter(({ conditions }) => conditions.length > 0);
    expect(tellers).toHaveLength(1);
    await cluster.restartBroker(leader);
    await cluster.sim.runUntil(() => isQuiet(cluster), 20_000);
  });

  test('under-min-isr names the brokers that are not in sync', async () => {
    const cluster = await SimulatedCluster.start({ seed: 4 });
    await cluster.createTopic('t', 1, 3, { 'min.insync.replicas': '3' });
    await cluster.untilLed('t', 0);
    const away = cluster.brokerIds.find((id) => id !== cluster.leaderOf('t', 0)) as number;
    cluster.crashBroker(away);
    await cluster.sim.runUntil(() => textOf(cluster, 'under-min-isr') !== '', 10_000);
    expect(textOf(cluster, 'under-min-isr')).toContain(`t-0 (not in sync: broker ${away})`);
    await cluster.restartBroker(away);
    await cluster.sim.runUntil(() => isQuiet(cluster), 20_000);
  });

  test('leader-unreachable while a follower cannot connect to its leader', async () => {
    const cluster = await SimulatedCluster.start({ seed: 5 });
    await cluster.createTopic('t', 1, 3);
    const leader = await cluster.untilLed('t', 0);
    const follower = cluster.brokerIds.find((id) => id !== leader) as number;
    cluster.sim.network.cut(`b${follower}`, `b${leader}`);
    cluster.sim.network.resetConnections(`b${follower}`, `b${leader}`);
    await cluster.sim.runUntil(() => conditionsOf(cluster, follower).includes('leader-unreachable'), 15_000);
    expect(textOf(cluster, 'leader-unreachable')).toContain(`broker ${leader} at b${leader}:9092`);
    cluster.sim.network.heal(`b${follower}`, `b${leader}`);
    await cluster.sim.runUntil(() => isQuiet(cluster), 20_000);
  });

  test('disk-full while a disk is full, disk-hangs while a sync hangs', async () => {
    const cluster = await SimulatedCluster.start({
      seed: 6,
      brokerConfig: { 'log.flush.offset.checkpoint.interval.ms': 1_000 },
    });
    await cluster.createTopic('t', 1, 3);
    const leader = await cluster.untilLed('t', 0);
    const { disk } = cluster.node(`b${leader}`);
    disk.fillUpAfter(0);
    await cluster.sim.runFor(soonMs);
    expect(conditionsOf(cluster, leader)).toEqual(['disk-full']);
    expect(textOf(cluster, 'disk-full')).toContain('/data has 0 bytes free');
    await cluster.sim.runFor(10_000);
    expect(cluster.failures).toEqual([]);
    disk.fillUpAfter(Number.POSITIVE_INFINITY);
    await cluster.sim.runUntil(() => isQuiet(cluster), 20_000);

    const { times } = disk;
    disk.times = { ...times, sync: { minMs: 20_000, meanMs: 20_001 } };
    await cluster.sim.runUntil(() => conditionsOf(cluster, leader).includes('disk-hangs'), 30_000);
    disk.times = times;
    await cluster.sim.runUntil(() => isQuiet(cluster), 60_000);
  });

  test('coordinators that cannot commit report disk-hangs, and a waiting change completes afterwards', async () => {
    const cluster = await SimulatedCluster.start({ seed: 8 });
    const disks = cluster.coordinatorIds.map((id) => cluster.node(`c${id}`).disk);
    const { times } = cluster.node('c1').disk;
    for (const disk of disks) disk.times = { ...times, sync: { minMs: 10_000, meanMs: 10_001 } };
    const creation = cluster.createTopic('t', 1, 3);
    const reported = new Set<string>();
    cluster.sim.afterEvent(() => {
      for (const { conditions } of cluster.coordinators) for (const { name } of conditions) reported.add(name);
      if (reported.has('disk-hangs')) for (const disk of disks) disk.times = times;
    });
    await creation;
    expect([...reported]).toContain('disk-hangs');
    await cluster.sim.runUntil(() => isQuiet(cluster), 20_000);
  });

  test('the same seed gives the same run, conditions included', async () => {
    const run = async (): Promise<string> => {
      const cluster = await SimulatedCluster.start({ seed: 7 });
      await cluster.createTopic('t', 2, 2);
      cluster.crashBroker(1);
      await cluster.sim.runFor(10_000);
      return `${cluster.sim.traceHash} ${JSON.stringify(cluster.brokers.map((broker) => broker.conditions))}`;
    };
    expect(await run()).toBe(await run());
  });
});
