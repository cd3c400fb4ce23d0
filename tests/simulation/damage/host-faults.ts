import type { DiskImage } from '@naru/runtime/simulated';
import { checkProgress } from '../checkers/progress.ts';
import { hostOfNode, type LayoutName, layoutNames, layouts } from '../layouts.ts';
import { RunLog } from '../swarm/run-log.ts';
import type { Situation } from './cases.ts';
import { type Acknowledged, HostWorkload } from './host-workload.ts';
import { Machines, type SavedDisks } from './machines.ts';

// One fault hits all nodes of host 1, in each layout. Every case has the same checks: writes continue, no acknowledged
// record is lost, and all records expire when their time has come.

export interface HostPast {
  readonly saved: SavedDisks;
  readonly older: SavedDisks;
  readonly acknowledged: Acknowledged;
  readonly outage: Situation['outage'];
}

interface HostFault {
  readonly clockErrorMs?: number;
  /** The fault begins while all nodes run. */
  readonly isSudden?: true;
  /** Changes the disk of each node. */
  readonly disk?: (now: DiskImage, older: DiskImage) => DiskImage;
  readonly isAbsent?: true;
  /** Another program takes all free space, until the late brokers start. */
  readonly isFull?: true;
  /** The smallest replication factor that survives the fault. */
  readonly replicasMin: number;
}

/** Longer than the default retention. */
const eightDaysMs = 8 * 86_400_000;
const retentionCheckMs = 2_000;
const recoveryWaitMs = 30_000;

const faults = {
  ahead: { clockErrorMs: eightDaysMs, replicasMin: 1 },
  behind: { clockErrorMs: -eightDaysMs, replicasMin: 1 },
  'jumps-ahead': { clockErrorMs: eightDaysMs, isSudden: true, replicasMin: 1 },
  'jumps-back': { clockErrorMs: -eightDaysMs, isSudden: true, replicasMin: 1 },
  'old-file-times': { disk: withOldFileTimes, replicasMin: 2 },
  emptied: { disk: () => new Map(), replicasMin: 3 },
  older: { disk: (_, older) => older, replicasMin: 3 },
  full: { isFull: true, isSudden: true, replicasMin: 1 },
  absent: { isAbsent: true, replicasMin: 2 },
  vanishes: { isAbsent: true, isSudden: true, replicasMin: 2 },
} as const satisfies Record<string, HostFault>;

/** The hosts whose brokers are down when the fault begins. Any number of crashes is within the fault model. */
const delays = { together: [], 'one-late': [3], 'two-late': [2, 3] } as const;

export interface HostCase {
  readonly layout: LayoutName;
  readonly fault: HostFault;
  readonly lateHosts: readonly number[];
}

const hostCases: ReadonlyMap<string, HostCase> = new Map(
  layoutNames.flatMap((layout) =>
    Object.entries(faults).flatMap(([name, fault]) =>
      Object.entries(delays).map(([delay, lateHosts]) => [`${layout}:${name}:${delay}`, { layout, fault, lateHosts }]),
    ),
  ),
);

export const hostCasePaths: readonly string[] = [...hostCases.keys()];

export function hostCaseOf(path: string): HostCase {
  const found = hostCases.get(path);
  if (found === undefined) throw new Error(`there is no case ${path}`);
  return found;
}

export async function prepareHosts(name: LayoutName, outage: Situation['outage']): Promise<HostPast> {
  const layout = layouts[name];
  const machines = new Machines(name, new RunLog(), { disks: new Map(), elapsedMs: 0, directories: 1, layout });
  machines.start(machines.nodes);
  await machines.until('a new cluster starts', () => machines.brokers.size === layout.brokers);
  const workload = new HostWorkload(machines, new Map(), 1);
  await workload.createTopics();
  await workload.write('first');
  const older = machines.save();
  await workload.write('second');
  if (outage === 'stopped') await machines.stopAll();
  return { saved: machines.save(), older, acknowledged: workload.acknowledged, outage };
}

export async function playHostFault(machines: Machines, past: HostPast, { fault, lateHosts }: HostCase): Promise<void> {
  const { sim, layout } = machines;
  const victims = machines.nodesOn(1);
  const present = machines.nodes.filter((node) => !(fault.isAbsent && victims.includes(node)));
  // With `min.insync.replicas=1`, the replica that stopped last may have acknowledged records alone.
  const replicasMin = fault.isAbsent && !fault.isSudden && past.outage === 'stopped' ? 3 : fault.replicasMin;
  const workload = new HostWorkload(machines, structuredClone(past.acknowledged), replicasMin);
  const setClocks = (nodes: readonly string[], errorMs = 0): void => {
    for (const node of nodes) machines.node(node).setWallOffset(past.saved.elapsedMs + errorMs);
  };
  machines.settings = { 'log.retention.check.interval.ms': retentionCheckMs };
  for (const node of victims) {
    const { disk } = machines.node(node);
    if (fault.disk) disk.restore(fault.disk(disk.image(), past.older.disks.get(node) as DiskImage));
  }
  const late = machines.nodes.filter((node) => node.startsWith('b') && lateHosts.includes(hostOfNode(layout, node)));
  if (fault.isSudden) {
    machines.start(machines.nodes);
    await workload.electPreferred(machines.nodes);
    await sim.runFor(retentionCheckMs);
    // The sessions of a host without power outlast those of killed processes.
    for (const node of fault.isAbsent ? victims : []) machines.node(node).losePower({ silent: true });
    machines.kill([...late, ...(fault.isAbsent ? victims : [])]);
  }
  setClocks(victims, fault.clockErrorMs);
  if (fault.isFull) machines.spaces.of('c1').fill();
  machines.start(present.filter((node) => !late.includes(node)));
  if (!fault.isSudden) await sim.runFor((fault.isAbsent ? recoveryWaitMs : 0) + 3 * retentionCheckMs);
  await workload.writeWherePossible('early');
  await sim.runFor(2 * retentionCheckMs);

  machines.spaces.of('c1').foreignBytes = 0;
  machines.start(present);
  await workload.electPreferred(present);
  await workload.write('during');
  await sim.runFor(2 * retentionCheckMs);
  // A clock that was wrong from the start is corrected by a reboot.
  const rebooted = fault.clockErrorMs && !fault.isSudden ? victims : [];
  machines.kill(rebooted);
  setClocks(victims);
  machines.start(rebooted);
  await sim.runFor(2 * retentionCheckMs);
  await workload.checkRecords();

  // A record that a fast clock has stamped may stay for as much longer as that clock was ahead.
  setClocks(present, 2 * eightDaysMs);
  await workload.untilExpired();
  // The other faults may leave partitions with too few replicas without a leader.
  if (replicasMin === 1) await checkProgress({ sim, brokers: () => machines.brokers.values() });
}

function withOldFileTimes(image: DiskImage): DiskImage {
  return new Map(
    [...image].map(([path, entry]) => [
      path,
      entry.kind === 'file' ? { ...entry, modifiedMs: entry.modifiedMs - eightDaysMs } : entry,
    ]),
  );
}
