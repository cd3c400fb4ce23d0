import type { HttpRequest } from '@naru/http';
import { describe, expect, test } from 'vitest';
import { excessesOf } from '../checkers/service.ts';
import { DisksStage, topic } from '../storage/disks-stage.ts';
import { type HostFault, only, type ServiceFault, serviceFaults, slowSyncs } from './faults.ts';
import { ServiceStage, type StageOptions } from './stage.ts';

async function start(options: Partial<StageOptions> = {}) {
  const stage = await new ServiceStage({ seed: 111, workloads: ['records'], healthyMs: 500, ...options }).start();
  const { control, brokerIds } = stage.world;
  const changes: number[] = [];
  control.listen((_topic, _partition, { isr }) => changes.push(isr.length));
  const memberships = (id: number) => [...control.states.values()].map(({ isr }) => isr.some((m) => m.brokerId === id));
  return {
    stage,
    /** The size of the ISR after each change of a partition. */
    changes,
    second: brokerIds.find((id) => id !== stage.victim) as number,
    isAside: (id = stage.victim) => !memberships(id).includes(true),
    isInSync: (id = stage.victim) => !memberships(id).includes(false),
    longestMs: () => Math.max(...stage.figures().map(({ longest }) => longest.ms)),
  };
}

describe('nobody is set aside (row 111)', () => {
  test.each<[string, ServiceFault | HostFault]>([
    ['slow disks', slowSyncs(140)],
    ['hung disks', 'hung-disk'],
    ['starved processors', 'starved'],
    ['CPU limits', 'throttled'],
    ['lossy links', 'lossy'],
    ['delayed links', 'delay-50'],
  ])('while all hosts have %s', async (name, fault) => {
    const { stage, changes } = await start();
    const heals = [];
    for (const host of stage.world.brokerIds) {
      heals.push(stage.inject(fault, host));
      await stage.sim.runFor(130);
    }
    await stage.sim.runFor(name === 'hung disks' ? 4_000 : 20_000);
    for (const heal of heals) heal();
    await stage.sim.runFor(2_000);
    expect(changes).toEqual([]);
  });

  test('after pauses of half a second', async () => {
    const { stage, changes } = await start();
    for (const fault of ['frozen', 'hung-disk', 'cut-off', 'frozen'] as const) {
      const heal = stage.inject(fault);
      await stage.sim.runFor(500);
      heal();
      await stage.sim.runFor(3_060);
    }
    expect(changes).toEqual([]);
  });

  test.each([
    ['sync-300', { 'fast.failover.enable': false }],
    ['frozen', { 'fast.failover.enable': false }],
    ['frozen', { 'session.timeout.ms': 6_000 }],
    ['frozen', { 'broker.session.timeout.ms': 9_000 }],
    ['frozen', { 'replica.handover.timeout.ms': 5_000 }],
    ['hung-disk', { 'replica.handover.timeout.ms': 5_000 }],
  ] as const)('during or after 3.5 s of the fault %s with %j', async (fault, brokerSettings) => {
    const { stage, changes } = await start({ brokerSettings });
    const heal = stage.inject(fault);
    await stage.sim.runFor(3_500);
    heal();
    await stage.sim.runFor(2_000);
    expect(changes).toEqual([]);
  });
});

test('a slow broker is named, stays aside, returns by itself, and waits longer each time', async () => {
  const { stage, changes, isAside, isInSync } = await start();
  const texts = () =>
    [...stage.world.brokers.values()].flatMap(({ conditions }) =>
      conditions.filter(({ name }) => name === 'broker-slow'),
    );
  const waits = [];
  for (let round = 0; round < 3; round++) {
    const heal = stage.inject('sync-300');
    await stage.until(isAside, 3_000);
    changes.length = 0;
    await stage.sim.runFor(round === 0 ? 10_000 : 2_000);
    expect(changes).toEqual([]);
    const named = `broker ${stage.victim} on b${stage.victim} needs \\d{3} ms to sync its disk, against \\d ms`;
    expect(texts()).toMatchObject([{ text: expect.stringMatching(named) }]);
    heal();
    const healedMs = stage.sim.nowMs;
    await stage.until(isInSync);
    waits.push(stage.sim.nowMs - healedMs);
  }
  expect(waits.map((ms) => Math.floor(ms / 3_000))).toEqual([1, 2, 4]);
  await stage.sim.runFor(1_000);
  expect(texts()).toEqual([]);
  await stage.finish();
});

test.each(['lossy', 'throttled'] as const)('a busy broker is set aside if its host is %s', async (fault) => {
  const { stage, isAside } = await start({ cpuShare: 0.6 });
  stage.inject(fault);
  await stage.sim.runFor(4_000);
  expect(isAside()).toBe(true);
});

test('without a load, a disk that becomes slow when it gets the leaders is set aside too (row 111)', async () => {
  const { stage, second, isAside } = await start({ slowdown: 2 });
  const heal = stage.inject('sync-300');
  await stage.until(isAside, 3_000);
  heal();
  await stage.sim.runFor(2_000);
  stage.inject('sync-300', second);
  await stage.until(() => isAside(second), 4_000);
  expect(isAside(second)).toBe(true);
});

test('a broker that was set aside also returns to an idle cluster', async () => {
  const { stage, isAside, isInSync } = await start();
  const heal = stage.inject('sync-300');
  await stage.until(isAside, 3_000);
  stage.load.stop();
  await stage.sim.runFor(2_000);
  heal();
  await stage.until(isInSync, 15_000);
  expect(isInSync()).toBe(true);
});

describe.each([
  ['sync-300', 1],
  ['starved', 2],
] as const)('a broker with the fault %s is recalled, with min.insync.replicas=%i', (fault, minIsr) => {
  async function startAside() {
    const started = await start({ brokerSettings: { 'min.insync.replicas': minIsr } });
    const heal = started.stage.inject(fault);
    await started.stage.until(started.isAside, 4_000);
    await started.stage.sim.runFor(2_000);
    return { ...started, heal };
  }

  test.each(['killed', 'frozen'] as const)('when a second host is %s', async (secondFault) => {
    const { stage, heal, second, isAside, isInSync } = await startAside();
    const healSecond = stage.inject(secondFault, second);
    // The slow host now also takes part in every decision of the coordinators.
    await stage.until(() => isInSync() && isAside(second), 12_000);
    healSecond();
    await stage.until(() => isAside() && isInSync(second));
    heal();
    await stage.finish();
  });

  test('before another broker shuts down, so that two replicas stay in sync', async () => {
    const { stage, heal, second, changes, longestMs } = await startAside();
    await stage.sim.complete(stage.world.stop(`b${second}`));
    await stage.sim.runFor(2_000);
    expect(Math.min(...changes)).toBe(2);
    expect(longestMs()).toBeLessThan(3_000);
    stage.world.start(`b${second}`);
    heal();
    await stage.finish();
  });
});

test('a consumer leaves a replaced leader that only clients can still reach', async () => {
  const { stage } = await start({ healthyMs: 4_000 });
  const heal = stage.inject(({ sim, serverHosts }, nodes) => {
    for (const other of serverHosts) if (!nodes.includes(other)) for (const node of nodes) sim.network.cut(node, other);
    return () => sim.network.healAll();
  });
  await stage.sim.runFor(8_000);
  expect(stage.figures().flatMap(excessesOf)).toEqual([]);
  heal();
  await stage.finish();
});

test('one hung data directory sets aside only its own replicas', async () => {
  const stage = await DisksStage.start();
  const { cluster } = stage;
  await cluster.sim.runFor(1_000);
  stage.disk.volume('/a').hang();
  void stage.client.producer().send({ topic, partition: 0, value: 'x' });
  await cluster.sim.runFor(2_500);
  expect([0, 1].map((partition) => cluster.isrOf(topic, partition).includes(1))).toEqual([false, true]);
  expect(cluster.leaderOf(topic, 1)).toBe(1);
});

test('a request for /v1/can-restart recalls a slow broker, and the recall ends if no restart follows', async () => {
  const brokerSettings = { 'min.insync.replicas': 2 };
  const { stage, second, isAside, isInSync } = await start({ slowdown: 4, brokerSettings });
  stage.inject('sync-300');
  await stage.until(isAside, 4_000);
  const request = { query: new URLSearchParams(), mayReadNames: () => true } as HttpRequest;
  const status = async () => (await stage.world.brokers.get(second)?.restartCheck.handle(request))?.status;
  expect(await stage.sim.complete(status())).toBe(503);
  await stage.until(isInSync, 2_000);
  await stage.sim.runFor(1_000);
  expect(await stage.sim.complete(status())).toBe(200);
  await stage.sim.runFor(55_000);
  expect(isInSync()).toBe(true);
  await stage.sim.runFor(6_000);
  expect(isAside()).toBe(true);
});

async function restartAll(stage: ServiceStage, ids = stage.world.brokerIds) {
  const { sim, world } = stage;
  const request = { query: new URLSearchParams(), mayReadNames: () => true } as HttpRequest;
  for (const id of ids) {
    const status = async () => (await world.brokers.get(id)?.restartCheck.handle(request))?.status;
    for (let attempt = 0; (await sim.complete(status())) !== 200; attempt++) {
      expect(attempt).toBeLessThan(20);
      await sim.runFor(1_000);
    }
    await sim.complete(world.stop(`b${id}`));
    world.start(`b${id}`);
    await stage.until(() => world.brokers.has(id));
  }
}

test('a rolling restart keeps two replicas in sync while a busy broker stays slow', async () => {
  const brokerSettings = { 'min.insync.replicas': 2 };
  const { stage, changes, isAside, longestMs } = await start({ slowdown: 4, cpuShare: 0.6, brokerSettings });
  const heal = stage.inject('throttled');
  await stage.until(isAside, 4_000);
  await restartAll(stage);
  expect(Math.min(...changes)).toBe(2);
  expect(longestMs()).toBeLessThan(3_000);
  heal();
  await stage.finish();
});

test('a broker that stays aside for its CPU limit returns whenever another broker is worse or leaves', async () => {
  const brokerSettings = { 'min.insync.replicas': 2, 'offsets.topic.num.partitions': 3 };
  const { stage, second, changes, isAside, isInSync, longestMs } = await start({ slowdown: 4, brokerSettings });
  const { sim, world } = stage;
  stage.cpuLimits.set(stage.victim, 0.25);
  for (let round = 0; round < 2; round++) {
    await stage.until(isInSync, 20_000);
    const heal = stage.inject(only('b', serviceFaults.throttled));
    await stage.until(isAside, 6_000);
    heal();
  }
  await sim.runFor(15_000);
  expect(isAside()).toBe(true);
  for (const fault of ['sync-1000', 'frozen'] as const) {
    const heal = stage.inject(only('b', serviceFaults[fault]), second);
    await stage.until(() => isInSync() && isAside(second), 4_000);
    await sim.runFor(1_000);
    expect(longestMs()).toBeLessThan(3_500);
    heal();
    await stage.until(() => isInSync(second) && isAside());
  }
  changes.length = 0;
  const { maintenance } = world.brokers.get(second) ?? expect.unreachable();
  await sim.complete(maintenance.begin());
  expect(maintenance.leaderships).toEqual([]);
  await sim.complete(maintenance.end());
  await restartAll(stage, [second, ...world.brokerIds.filter((id) => id !== second)]);
  expect(Math.min(...changes)).toBe(2);
  await stage.finish();
});
