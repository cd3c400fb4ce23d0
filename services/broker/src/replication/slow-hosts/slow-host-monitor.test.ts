import { describe, expect, test } from 'vitest';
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

test('the long turns of a busy broker are no fault, but its silence is', async () => {
  const { first, slowAfter, everSlow, tolerated } = await monitors(3, { cpuShare: 0.9 });
  first.node.starve(0.1, 200);
  await slowAfter(25_000);
  expect(everSlow).toEqual([]);
  expect(tolerated()).toEqual(['0 responses work']);
  first.responseMs = 60_000;
  expect(await slowAfter(2_000)).toEqual(['0 responses silent']);
});

test('turns that outlast a period delay the responses and syncs of a busy broker, and are no fault', async () => {
  const { first, slowAfter, everSlow } = await monitors(3, { cpuShare: 0.9 });
  first.node.starve(0.1, 400);
  await slowAfter(1_000);
  first.syncMs = 60;
  await slowAfter(25_000);
  expect(everSlow).toEqual([]);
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
  Object.assign(first, { cpuShare: 1, restsInPauses: true });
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

describe.each([
  ['syncs', 'syncMs', 'readBytesPerMs'],
  ['responses', 'responseMs', 'sentBytesPerMs'],
] as const)('slow %s that pass from the first broker to the second', (operation, time, load) => {
  const [idle, loaded] = [
    { [time]: 2, [load]: 0 },
    { [time]: 2, [load]: 20_000 },
  ];
  const saturated = { ...loaded, [time]: 80 };

  /** Each state lasts for three seconds, and the first broker's last one gets it set aside. */
  async function move(ofFirst: readonly object[], ofSecond: readonly object[]) {
    const cluster = await monitors();
    const [first, second, third] = cluster.hosts as unknown as [object, object, object];
    const pass = async (host: object, states: readonly object[]): Promise<void> => {
      for (const state of states) {
        Object.assign(host, state);
        await cluster.slowAfter(3_000);
      }
    };
    await pass(first, ofFirst);
    expect(await cluster.slowAfter(0)).toEqual([`0 ${operation} slow`]);
    Object.assign(first, idle);
    await pass(second, ofSecond);
    await cluster.slowAfter(5_000);
    return { ...cluster, first, second, third };
  }

  test.each([
    ['without a load', [{ [time]: 80 }], [{ [time]: 80 }]],
    ['if the load does not pass with them', [saturated], [{ [time]: 80 }]],
    ['if the first broker had carried the load well', [loaded, saturated], [saturated]],
    ['if the second broker has carried the load well', [saturated], [loaded, saturated]],
    ['if they become much worse', [saturated], [{ ...saturated, [time]: 400 }]],
  ])('are a fault %s', async (_, ofFirst, ofSecond) => {
    const { slowAfter } = await move(ofFirst, ofSecond);
    expect(await slowAfter(0)).toEqual([`1 ${operation} slow`]);
  });

  test('are tolerated while the load lasts, also when it returns to the first broker', async () => {
    const { first, second, slowAfter, tolerated } = await move([saturated], [saturated]);
    expect(await slowAfter(400_000)).toEqual([]);
    expect(tolerated()).toEqual([`1 ${operation} load`]);
    Object.assign(second, idle);
    Object.assign(first, saturated);
    expect(await slowAfter(40_000)).toEqual([]);
    expect(tolerated()).toEqual([`0 ${operation} load`]);
    Object.assign(first, { [load]: 0 });
    expect(await slowAfter(5_000)).toEqual([`0 ${operation} slow`]);
  });

  test('do not excuse a third broker', async () => {
    const { second, third, slowAfter } = await move([saturated], [saturated]);
    Object.assign(second, idle);
    Object.assign(third, saturated);
    expect(await slowAfter(4_000)).toEqual([`2 ${operation} slow`]);
  });

  test('are forgotten half a minute after the load, also in an idle cluster', async () => {
    const { hosts, second, slowAfter, tolerated, probesIn } = await move([saturated], [saturated]);
    Object.assign(second, idle);
    for (const host of hosts) host.bytesPerMs = 0;
    await slowAfter(35_000);
    expect(tolerated()).toEqual([]);
    expect(await probesIn(10_000)).toBe(0);
  });

  test('are a fault again if the first broker alone cannot carry the load', async () => {
    const { first, second, slowAfter } = await move([saturated], [loaded]);
    Object.assign(second, idle);
    Object.assign(first, saturated);
    expect(await slowAfter(3_000)).toEqual([`0 ${operation} slow`]);
  });
});

test('a disk at full load is compared only with disks that have a similar load', async () => {
  const { hosts, first, slowAfter, tolerated } = await monitors();
  Object.assign(first, { bytesPerMs: 100_000, syncMs: 150 });
  expect(await slowAfter(4_000)).toEqual([]);
  expect(tolerated()).toEqual(['0 syncs burst']);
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
  ['is not slow', 25, Array(5).fill(25), []],
  ['is slow', 70, Array(20).fill(70), ['0 syncs slow']],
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

test.each([1, 2, 3])('a disk with many more syncs of the same varying durations is not slow: seed %i', async (seed) => {
  const { hosts, first, slowAfter, everSlow } = await monitors(3, {}, seed);
  const { random, timers } = first.node.runtime;
  const drawMs = (): number => -15 * Math.log(1 - random.nextFloat());
  const vary = (): void => {
    for (const host of hosts) host.syncMs = drawMs();
    first.furtherSyncsMs = Array.from({ length: 10 }, drawMs);
    timers.after(50, vary);
  };
  vary();
  await slowAfter(120_000);
  expect(everSlow).toEqual([]);
});
