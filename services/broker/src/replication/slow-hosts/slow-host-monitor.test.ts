import { expect, test } from 'vitest';
import { monitors } from '../testing/slow-host-monitors.ts';

test.each([3, 4, 12])('the slow one of %i brokers is found', async (count) => {
  const { first, slowAfter } = await monitors(count);
  first.responseMs = 80;
  expect(await slowAfter(2_500)).toEqual(['0 responses slow']);
});

test('a distant broker is slow only when its responses take longer than they did', async () => {
  const { first, slowAfter } = await monitors(3, { responseMs: 80 });
  expect(await slowAfter(10_000)).toEqual([]);
  first.responseMs = 160;
  expect(await slowAfter(2_500)).toEqual(['0 responses slow']);
});

test('a delay that lasts becomes the distance of a broker', async () => {
  const { hosts, first, slowAfter } = await monitors();
  first.responseMs = 80;
  expect(await slowAfter(2_500)).toEqual(['0 responses slow']);
  for (const expected of [['0 responses slow'], []]) {
    for (const host of hosts) host.addedClockMs += 601_000;
    expect(await slowAfter(45_000)).toEqual(expected);
  }
});

test.each([true, false])('the long turns of a busy broker are no fault, but its silence is (%s)', async (isOld) => {
  const { first, slowAfter, everSlow } = await monitors(3, { cpuShare: 0.9, isOld });
  first.node.starve(0.1, 200);
  await slowAfter(25_000);
  expect(everSlow).toEqual([]);
  first.responseMs = 60_000;
  expect(await slowAfter(2_000)).toEqual(['0 responses silent']);
});

test.each([0.05, 0.4])('earlier work of %f cores does not delay the finding of a starved broker', async (cpuShare) => {
  const { hosts, first, slowAfter } = await monitors(3, { cpuShare });
  for (const host of hosts) host.limitCores = 0.4;
  await slowAfter(2_500);
  first.cpuShare = cpuShare / 10;
  first.node.starve(0.1, 500);
  expect(await slowAfter(2_000)).toEqual(['0 responses slow']);
});

test('a broker at its CPU limit is slow only if the others have a higher limit', async () => {
  const { hosts, first, slowAfter } = await monitors();
  for (const host of hosts) host.limitCores = 0.5;
  first.cpuShare = 0.5;
  await slowAfter(2_500);
  first.node.starve(0.5, 100);
  expect(await slowAfter(6_000)).toEqual([]);
  for (const host of hosts.slice(1)) host.limitCores = 2;
  expect(await slowAfter(6_000)).toEqual(['0 responses slow']);
});

/** The first broker is slow only while it leads, which it does once or twice. */
async function slowAsLeader(limitCores: number, times: number) {
  const cluster = await monitors(3, { limitCores });
  for (let i = 0; i < times; i++) {
    expect(await cluster.slowAfter(10_000)).toEqual([]);
    cluster.first.responseMs = 80;
    expect(await cluster.slowAfter(2_500)).toEqual(['0 responses slow']);
    cluster.first.responseMs = 1;
  }
  return cluster;
}

test.each([
  ['with a low CPU limit returns after its first fault', 0.25, 1],
  ['without a CPU limit returns after its second fault', 2, 2],
])('a broker %s', async (_, limitCores, times) => {
  const { slowAfter } = await slowAsLeader(limitCores, times);
  expect(await slowAfter(15_000)).toEqual([]);
});

test('a broker with a low CPU limit returns after two freezes, each of which leaves it a backlog', async () => {
  const { first, slowAfter } = await monitors(3, { limitCores: 0.25 });
  for (let i = 0; i < 2; i++) {
    first.responseMs = 5_000;
    expect(await slowAfter(2_000)).toEqual(['0 responses silent']);
    first.responseMs = 80;
    expect(await slowAfter(4_000)).toEqual(['0 responses slow']);
    first.responseMs = 1;
    expect(await slowAfter(15_000)).toEqual([]);
  }
});

type Cluster = Awaited<ReturnType<typeof monitors>>;

test.each<[string, (cluster: Cluster) => unknown]>([
  ['its limit is raised', ({ first }) => Object.assign(first, { limitCores: 2 })],
  ['the load falls', ({ hosts }) => hosts.map((host) => Object.assign(host, { bytesPerMs: 4 }))],
  ['an hour has passed', ({ hosts }) => hosts.map((host) => Object.assign(host, { addedClockMs: 3_600_000 }))],
])('a broker that its CPU limit has made slow twice stays aside until %s', async (_, change) => {
  const cluster = await slowAsLeader(0.25, 2);
  expect(await cluster.slowAfter(20_000)).toEqual(['0 responses recovering']);
  change(cluster);
  expect(await cluster.slowAfter(25_000)).toEqual([]);
});

test.each([1, 2, 3])('shares that vary alike on all hosts keep no broker aside: seed %i', async (seed) => {
  const { hosts, first, slowAfter } = await monitors(3, {}, seed);
  const { random, timers } = first.node.runtime;
  const vary = () => {
    for (const host of hosts) host.limitCores = 0.1 + 0.9 * random.nextFloat();
    timers.after(2_000, vary);
  };
  vary();
  for (let i = 0; i < 2; i++) {
    first.responseMs = 80;
    expect(await slowAfter(6_000)).toEqual(['0 responses slow']);
    first.responseMs = 1;
    expect(await slowAfter(20_000)).toEqual([]);
  }
});

test.each([1, 2, 3, 4, 5, 6])(
  'a busy broker that loses 3 of 100 packets is found and stays so: seed %i',
  async (seed) => {
    const { first, slowAfter } = await monitors(3, { cpuShare: 0.6 }, seed);
    first.loss = 0.03;
    expect(await slowAfter(5_000)).toHaveLength(1);
    for (let second = 0; second < 15; second++) expect(await slowAfter(1_000)).toHaveLength(1);
  },
);

test.each([0.003, 0.01, 0.03])('nobody is slow while all hosts lose the share %f of their packets', async (loss) => {
  const { hosts, slowAfter, everSlow } = await monitors();
  for (const host of hosts) host.loss = loss;
  await slowAfter(60_000);
  expect(everSlow).toEqual([]);
});

test.each([
  ['wait behind a replay', { syncMs: 60, readBytesPerMs: 100_000, readMs: 30 }, []],
  ['are slow beside cached reads', { syncMs: 60, readBytesPerMs: 100_000, readMs: 1 }, ['0 syncs slow']],
  ['are as slow as a few reads', { syncMs: 60, readBytesPerMs: 2_000, readMs: 60 }, ['0 syncs slow']],
  ['take longer than a queue explains', { syncMs: 700, readBytesPerMs: 20_000, readMs: 700 }, ['0 syncs slow']],
])('syncs that %s', async (_, disk, expected) => {
  const { first, slowAfter } = await monitors();
  Object.assign(first, disk);
  expect(await slowAfter(4_000)).toEqual(expected);
});

test.each([
  ['is load for five minutes', 0, 60, []],
  ['is a fault if it is much worse', 0, 300, ['1 syncs slow']],
  ['is a fault if the first outlasted the move', 8_000, 60, ['1 syncs slow']],
])('slowness that passes to the next broker %s', async (_, outlastsMs, syncMs, expected) => {
  const { hosts, first, slowAfter } = await monitors();
  first.syncMs = 60;
  expect(await slowAfter(2_500 + outlastsMs)).toEqual(['0 syncs slow']);
  first.syncMs = 2;
  Object.assign(hosts[1] ?? {}, { syncMs });
  expect(await slowAfter(10_000)).toEqual(expected);
  expect(await slowAfter(expected.length === 0 ? 295_000 : 0)).toEqual(['1 syncs slow']);
});

test('a disk at full load is compared only with disks that have a similar load', async () => {
  const { hosts, first, slowAfter } = await monitors();
  Object.assign(first, { bytesPerMs: 100_000, syncMs: 150 });
  expect(await slowAfter(4_000)).toEqual([]);
  for (const host of hosts) host.bytesPerMs = 100_000;
  expect(await slowAfter(4_000)).toEqual(['0 syncs slow']);
});

test('a healthy cluster sends twelve probes a second on each link, and an idle one none', async () => {
  const { hosts, probesIn } = await monitors();
  const [smallCount, largeCount] = [12 * 12, 3];
  expect(await probesIn(12_000)).toBe(6 * (smallCount + largeCount));
  for (const host of hosts) host.bytesPerMs = 0;
  await probesIn(6_000);
  expect(await probesIn(60_000)).toBe(0);
});

test('a slow disk stays aside until it is nearly as fast as the others', async () => {
  const { hosts, first, slowAfter } = await monitors();
  first.syncMs = 300;
  expect(await slowAfter(3_000)).toEqual(['0 syncs slow']);
  for (const host of hosts.slice(1)) host.syncMs = 150;
  expect(await slowAfter(8_000)).toEqual(['0 syncs slow']);
  first.syncMs = 180;
  expect(await slowAfter(8_000)).toEqual([]);
});

test.each([
  ['is not slow', 20, Array(10).fill(20), []],
  ['is not slow', 45, [4, 5, 6, 8, 9, 11, 13, 16, 23], []],
  ['is slow', 200, Array(50).fill(1), ['0 syncs slow']],
  ['is slow', 25, Array(5).fill(25), ['0 syncs slow']],
])('beside commits of 20 ms, a disk %s with the syncs %i and %j', async (_, syncMs, furtherSyncsMs, expected) => {
  const { hosts, first, slowAfter } = await monitors();
  for (const host of hosts) host.syncMs = 20;
  Object.assign(first, { syncMs, furtherSyncsMs });
  expect(await slowAfter(4_000)).toEqual(expected);
});

test('a period in which no sync ends is slow, even if the disk has not counted it yet', async () => {
  const { first, slowAfter } = await monitors();
  Object.assign(first, { syncMs: 990, commitsMax: 1 });
  expect(await slowAfter(2_000)).toEqual(['0 syncs slow']);
});
