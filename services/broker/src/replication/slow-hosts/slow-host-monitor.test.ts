import type { Rpc, replication } from '@naru/rpc';
import { type Address, sleep } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { DiskMonitor } from '../../log/directories/disk-monitor.ts';
import { SpaceBudget } from '../../log/directories/space-budget.ts';
import { supportedFeatures } from '../../metadata/features.ts';
import type { BrokerImage } from '../../metadata/metadata-image.ts';
import { confirmedReports } from '../../metadata/slow-brokers.ts';
import { defaultSilenceMsMax, SlowHostMonitor } from './slow-host-monitor.ts';

/** A commit consists of a sync of `syncMs`, followed by those of `furtherSyncsMs`. */
const healthy = {
  responseMs: 1,
  syncMs: 2,
  furtherSyncsMs: [] as number[],
  cpuShare: 0.05,
  bytesPerMs: 10,
  commitsMax: Infinity,
};

/** Monitors whose probes and syncs take the times of their hosts. */
async function monitors(count = 3, first: Partial<typeof healthy> = {}) {
  const sim = createSimulation({ seed: 111 });
  const { runtime } = sim.addNode('all');
  const { clock, timers } = runtime;
  const hosts = Array.from({ length: count }, (_, id) => ({ ...healthy, ...(id === 0 && first) }));
  const hostOf = (id: number) => hosts[id] as typeof healthy;
  const imageOf = (id: number) => {
    const endpoints = [{ listener: 'INTERNAL', address: { host: 'broker', port: id } }];
    return { id, epoch: id + 1, features: supportedFeatures, endpoints } as unknown as BrokerImage;
  };
  const brokers = new Map(hosts.map((_, id) => [id, imageOf(id)]));
  const reported = new Map(brokers);
  let probesCount = 0;
  const connect = async ({ port }: Address) => ({
    shareCalls: () => {},
    onClose: () => {},
    call: async (_: unknown, request: replication.ProbeRequest) => {
      probesCount++;
      await sleep(timers, Math.max(hostOf(port).responseMs, hostOf(request.brokerId).responseMs));
      return all[port]?.respond(request);
    },
  });
  const all: SlowHostMonitor[] = hosts.map((host, brokerId) => {
    const disk = new DiskMonitor(runtime.disk, '/data', new SpaceBudget({ isInternalTopic: () => false }));
    const totals = { bytes: 0, cpuMs: 0, commits: 0 };
    const write = () => {
      const { syncMs, furtherSyncsMs, bytesPerMs, cpuShare } = host;
      totals.bytes += 50 * bytesPerMs;
      totals.cpuMs += 50 * cpuShare;
      timers.after(50, write);
      if (bytesPerMs === 0 || totals.commits >= host.commitsMax) return;
      totals.commits++;
      disk.commits.started();
      const commitMs = furtherSyncsMs.reduce((sum, ms) => sum + ms, syncMs);
      timers.after(commitMs, () => {
        for (const ms of [syncMs, ...furtherSyncsMs]) disk.syncs.ended(ms);
        totals.commits--;
        disk.commits.ended(commitMs);
      });
    };
    write();
    return new SlowHostMonitor({
      brokerId,
      clock,
      timers,
      rpc: { connect } as unknown as Rpc,
      interBrokerListener: 'INTERNAL',
      silenceMsMax: defaultSilenceMsMax,
      stallMsMax: defaultSilenceMsMax,
      brokers: () => brokers,
      disks: [disk],
      replicasIn: undefined,
      appendedBytes: () => totals.bytes,
      cpuMs: () => totals.cpuMs,
      isFetchOverdue: () => false,
      publish: (slowReports) => reported.set(brokerId, { ...imageOf(brokerId), slowReports }),
    });
  });
  await sim.runFor(3_000);
  return {
    hosts,
    first: hostOf(0),
    slowAfter: async (ms: number) => {
      await sim.runFor(ms);
      return confirmedReports(new Map(reported)).map((each) => `${each.brokerId} ${each.operation} ${each.stage}`);
    },
    probesIn: async (ms: number) => {
      probesCount = 0;
      await sim.runFor(ms);
      return probesCount;
    },
  };
}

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

test('a busy broker is not slow, but can be silent', async () => {
  const { first, slowAfter } = await monitors();
  Object.assign(first, { cpuShare: 0.9, responseMs: 200 });
  expect(await slowAfter(4_000)).toEqual([]);
  first.responseMs = 60_000;
  expect(await slowAfter(2_000)).toEqual(['0 responses silent']);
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
  expect(await probesIn(10_000)).toBe(6 * 120);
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
