import { silentLogger } from '@naru/observability';
import { createSimulation } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { slowDiskBytesPerMs } from '../log/directories/directory-guard.ts';
import { type CallKind, DiskMonitor, tickMs } from '../log/directories/disk-monitor.ts';
import { SpaceBudget } from '../log/directories/space-budget.ts';
import type { Impairments } from '../metadata/impairments.ts';
import type { BrokerImage } from '../metadata/metadata-image.ts';
import { ImpairmentMonitor } from './impairment-monitor.ts';

const leader = {
  id: 2,
  endpoints: [{ listener: 'INTERNAL', protocol: 'PLAINTEXT', address: { host: 'b2', port: 9093 } }],
} as Partial<BrokerImage> as BrokerImage;

/** A monitor on a broker that follows broker 2. The test sets what it observes. */
function monitored() {
  const simulation = createSimulation({ seed: 1 });
  const node = simulation.addNode('b1');
  const space = async () => 2 ** 30;
  const syncDirectory = async (): Promise<void> => void world.diskProbes++;
  const disk = new DiskMonitor(
    { freeBytes: space, totalBytes: space, syncDirectory },
    '/data',
    new SpaceBudget({ isInternalTopic: () => false }),
  );
  const tick = () => {
    disk.tick();
    node.runtime.timers.after(tickMs, tick);
  };
  tick();
  const world = {
    node,
    disk,
    hang: (kind: CallKind, bytes = 0) => {
      disk.calls.clear();
      disk.calls.add({ kind, path: '/data', overdueMs: -bytes / slowDiskBytesPerMs, reject: () => {} });
    },
    diskProbes: 0,
    brokers: new Map([[2, leader]]),
    isFollowing: true,
    isReachable: true,
    published: [] as (Impairments | undefined)[],
    run: (ms: number) => simulation.runFor(ms),
    diskStages: () => world.published.map((impairments) => impairments?.disk),
    linkStages: () => world.published.map((impairments) => impairments?.links.get(2)),
  };
  new ImpairmentMonitor({
    brokerId: 1,
    interBrokerListener: 'INTERNAL',
    clock: node.runtime.clock,
    timers: node.runtime.timers,
    logger: silentLogger,
    disks: () => [world.disk],
    timeoutMs: 5_000,
    fetchWaitMaxMs: 500,
    brokers: () => world.brokers,
    takeFetchActivity: () => new Map(world.isFollowing ? [[2, world.isReachable]] : []),
    probeBroker: async () => world.isReachable,
    publish: (impairments) => world.published.push(impairments),
  });
  return world;
}

describe('the disk (row 73)', () => {
  test('a sync that hangs passes through all stages', async () => {
    const world = monitored();
    world.hang('sync', 100);
    await world.run(4_900);
    expect(world.diskStages()).toEqual(['suspected']);
    await world.run(1_000);
    world.disk.calls.clear();
    await world.run(2_000);
    expect(world.diskStages()).toEqual(['suspected', 'failed', 'recovering']);
    await world.run(2_000);
    expect(world.diskStages()).toEqual(['suspected', 'failed', 'recovering', undefined]);
  });

  test('a queue of syncs that moves is not a stall', async () => {
    const world = monitored();
    for (let second = 0; second < 20; second++) {
      world.hang('sync', 100);
      await world.run(1_000);
    }
    expect(world.published).toEqual([]);
  });

  test('only a fast sync ends a stall', async () => {
    const world = monitored();
    world.hang('sync', 100);
    await world.run(7_000);
    world.disk.calls.clear();
    world.disk.lastSync = { durationMs: 7_000, overdueMs: 7_000 };
    await world.run(10_000);
    expect(world.diskStages()).toEqual(['suspected', 'failed', 'recovering']);
    world.disk.lastSync = { durationMs: 1, overdueMs: 1 };
    await world.run(4_000);
    expect(world.diskStages()).toEqual(['suspected', 'failed', 'recovering', undefined]);
  });

  test('the sync of a whole segment is allowed more time', async () => {
    const world = monitored();
    world.hang('sync', 2 ** 30);
    await world.run(30_000);
    expect(world.published).toEqual([]);
    await world.run(30_000);
    expect(world.diskStages()).toEqual(['suspected', 'failed']);
  });

  test('the replacement of a file may take as long as two syncs', async () => {
    const world = monitored();
    world.hang('update');
    await world.run(9_000);
    expect(world.diskStages()).toEqual(['suspected']);
    await world.run(2_000);
    expect(world.diskStages()).toEqual(['suspected', 'failed']);
  });

  test('an idle disk is probed while another broker reports its own', async () => {
    const world = monitored();
    await world.run(2_000);
    expect(world.diskProbes).toBe(0);
    world.brokers.set(2, { ...leader, impairments: { disk: 'suspected', links: new Map() } });
    await world.run(1_000);
    expect(world.diskProbes).toBeGreaterThan(0);
  });
});

describe('links (row 73)', () => {
  test('a failed link stays reported after the last fetch, until probes succeed', async () => {
    const world = monitored();
    world.isReachable = false;
    await world.run(6_000);
    world.isFollowing = false;
    await world.run(60_000);
    expect(world.linkStages()).toEqual(['suspected', 'failed']);
    world.isReachable = true;
    await world.run(5_000);
    expect(world.linkStages()).toEqual(['suspected', 'failed', 'recovering', undefined]);
  });

  test('a broker that is no longer registered is not reported', async () => {
    const world = monitored();
    world.isReachable = false;
    await world.run(6_000);
    world.brokers.clear();
    await world.run(500);
    expect(world.linkStages()).toEqual(['suspected', 'failed', undefined]);
  });
});

test('the time during which this process is paused counts against neither its disk nor a leader', async () => {
  const world = monitored();
  world.isReachable = false;
  world.hang('sync', 100);
  await world.run(500);
  world.node.pause();
  await world.run(20_000);
  world.node.resume();
  await world.run(500);
  expect(world.published).toEqual([]);
});
