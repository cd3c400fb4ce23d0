import type { Rpc, replication } from '@naru/rpc';
import { type Address, type Runtime, sleep } from '@naru/runtime';
import { createSimulation, type SimulatedNode } from '@naru/runtime/simulated';
import { ProcessorMeter } from '@naru/service-process';
import { DiskMonitor, tickMs } from '../../log/directories/disk-monitor.ts';
import { SpaceBudget } from '../../log/directories/space-budget.ts';
import { supportedFeatures } from '../../metadata/features.ts';
import type { BrokerImage } from '../../metadata/metadata-image.ts';
import { agreedReports, confirmedReports } from '../../metadata/slow-brokers.ts';
import { isFault, type SlowReport } from '../../metadata/slow-reports.ts';
import { defaultSilenceMsMax, SlowHostMonitor } from '../slow-hosts/slow-host-monitor.ts';

/** A commit consists of a sync of `syncMs`, followed by those of `furtherSyncsMs`. */
const healthy = {
  responseMs: 1,
  /** The share of the host's outgoing packets that are lost. */
  loss: 0,
  syncMs: 2,
  furtherSyncsMs: [] as number[],
  cpuShare: 0.05,
  limitCores: 2,
  /** A paused process uses no processor time, as at a CPU limit. Otherwise, its pauses are long turns of work. */
  restsInPauses: false,
  bytesPerMs: 10,
  readBytesPerMs: 0,
  sentBytesPerMs: 0,
  commitsMax: Infinity,
  addedClockMs: 0,
};
type Host = typeof healthy;

function diskOf(host: Host, { disk: files, timers }: Runtime) {
  const disk = new DiskMonitor(files, '/data', new SpaceBudget({ isInternalTopic: () => false }));
  const totals = { bytes: 0, sentBytes: 0, commits: 0, ms: 0 };
  const write = () => {
    const { syncMs, furtherSyncsMs, bytesPerMs } = host;
    totals.bytes += 50 * bytesPerMs;
    totals.ms += 50;
    totals.sentBytes += 50 * host.sentBytesPerMs;
    disk.readBytes += 50 * host.readBytesPerMs;
    if (totals.ms % tickMs === 0) disk.tick();
    timers.after(50, write);
    if (bytesPerMs === 0 || totals.commits >= host.commitsMax) return;
    totals.commits++;
    disk.commits.started();
    disk.syncs.started();
    const commitMs = furtherSyncsMs.reduce((sum, ms) => sum + ms, syncMs);
    timers.after(commitMs, () => {
      for (const _ of furtherSyncsMs) disk.syncs.started();
      for (const ms of [syncMs, ...furtherSyncsMs]) disk.syncs.ended(ms);
      totals.commits--;
      disk.commits.ended(commitMs);
    });
  };
  write();
  return { disks: [disk], appendedBytes: () => totals.bytes, sentBytes: () => totals.sentBytes };
}

function processOf(host: Host, node: SimulatedNode) {
  const { runtime } = node;
  const { clock, timers } = runtime;
  let last = { atMs: clock.monotonicMs(), cpuMs: 0 };
  const cpuMs = () => {
    const atMs = clock.monotonicMs() - (host.restsInPauses ? node.pausedMs : 0);
    last = { atMs, cpuMs: last.cpuMs + host.cpuShare * (atMs - last.atMs) };
    return last.cpuMs;
  };
  const files = (): Record<string, string> => ({
    '/proc/self/schedstat': `${1e6 * cpuMs()} 0 0`,
    '/sys/fs/cgroup/cpu.max': `${1e5 * host.limitCores} 100000`,
  });
  return {
    timers,
    clock: { wallMs: () => clock.wallMs(), monotonicMs: () => clock.monotonicMs() + host.addedClockMs },
    processor: new ProcessorMeter(runtime, cpuMs, (path) => files()[path] ?? ''),
  };
}

function imageOf(id: number) {
  const endpoints = [{ listener: 'INTERNAL', address: { host: 'broker', port: id } }];
  return { id, epoch: id + 1, features: supportedFeatures, endpoints } as unknown as BrokerImage;
}

const fixedOptions = {
  interBrokerListener: 'INTERNAL',
  silenceMsMax: defaultSilenceMsMax,
  stallMsMax: defaultSilenceMsMax,
  replicasIn: undefined,
  isResponseOverdue: () => false,
};

/** Monitors whose probes and syncs take the times of their hosts. */
export async function monitors(count = 3, first: Partial<Host> = {}, seed = 111) {
  const sim = createSimulation({ seed });
  const nodes = Array.from({ length: count }, (_, id) => sim.addNode(`b${id}`));
  const hosts = nodes.map((node, id) => ({ ...healthy, ...(id === 0 && first), node }));
  const hostOf = (id: number) => hosts[id] as (typeof hosts)[number];
  let brokers = new Map(hosts.map((_, id) => [id, imageOf(id)]));
  const textOf = ({ brokerId, operation, stage }: SlowReport): string => `${brokerId} ${operation} ${stage}`;
  const slow = () => confirmedReports(brokers).map(textOf);
  const everSlow: string[] = [];
  let probesCount = 0;
  const send = (from: number, to: number) => {
    const delayMs = Math.max(hostOf(from).responseMs, hostOf(to).responseMs) / 2;
    return sleep(hostOf(to).node.runtime.timers, delayMs + (sim.random.chance(hostOf(from).loss) ? 205 : 0));
  };
  const connect = async ({ port }: Address) => ({
    shareCalls: () => {},
    onClose: () => {},
    call: async (_: unknown, request: replication.ProbeRequest) => {
      probesCount++;
      await send(request.brokerId, port);
      const response = all[port]?.respond(request);
      await send(port, request.brokerId);
      return response;
    },
  });
  const all: SlowHostMonitor[] = hosts.map((host, brokerId) => {
    const { runtime } = host.node;
    return new SlowHostMonitor({
      ...fixedOptions,
      ...diskOf(host, runtime),
      ...processOf(host, host.node),
      brokerId,
      rpc: { connect } as unknown as Rpc,
      brokers: () => brokers,
      publish: (slowReports) => {
        if (JSON.stringify(slowReports) === JSON.stringify(brokers.get(brokerId)?.slowReports)) return;
        brokers = new Map(brokers).set(brokerId, { ...imageOf(brokerId), slowReports });
        everSlow.push(...slow());
      },
    });
  });
  await sim.runFor(3_000);
  return {
    hosts,
    first: hostOf(0),
    everSlow,
    tolerated: () => agreedReports(brokers).flatMap((each) => (isFault(each) ? [] : textOf(each))),
    slowAfter: async (ms: number) => {
      await sim.runFor(ms);
      return slow();
    },
    probesIn: async (ms: number) => {
      probesCount = 0;
      await sim.runFor(ms);
      return probesCount;
    },
  };
}
