import { dirname } from 'node:path';
import type { DiskImage } from '@naru/runtime/simulated';
import { RunLog } from '../swarm/run-log.ts';
import type { Case, Situation } from './cases.ts';
import { targetsOn } from './file-damage.ts';
import { electPreferred } from './history.ts';
import type { Ledger } from './ledger.ts';
import { hosts, Machines, type SavedDisks } from './machines.ts';
import { operate, operatedSettings } from './operations.ts';

type Disks = ReadonlyMap<string, DiskImage>;

/** A cluster at the end of its history, and every way to put back a part of an earlier state of host 1. */
export interface Rollbacks {
  readonly saved: SavedDisks;
  readonly ledger: Ledger;
  /** The changed disks, by `point:target`. */
  readonly targets: ReadonlyMap<string, () => Disks>;
}

const clockErrorMs = 8 * 86_400_000;
const victims = ['b1', 'c1'];

export async function prepareRollbacks({ outage, directories = 1 }: Situation): Promise<Rollbacks> {
  const machines = new Machines('operations', new RunLog(), { disks: new Map(), elapsedMs: 0, directories });
  const ledger: Ledger = { partitions: [], topics: new Map(), groupOffsets: new Map(), producerId: -1 };
  const points = await operate(machines, ledger);
  if (outage === 'stopped') await machines.stopAll();
  const saved = machines.save();
  const targets = new Map<string, () => Disks>();
  for (const [point, { disks }] of points) {
    targets.set(`${point}:host`, () => new Map([...disks].filter(([host]) => victims.includes(host))));
    for (const host of victims) {
      const [old, now] = [disks.get(host), saved.disks.get(host)] as [DiskImage, DiskImage];
      targets.set(`${point}:${host}`, () => new Map([[host, old]]));
      // The targets come from the earlier disk, so files that were deleted since then return, too.
      for (const { name, paths, kinds } of targetsOn(old)) {
        const placed = paths.filter(
          (path) => old.get(path)?.kind !== 'value' && (dirname(path) === '/' || now.has(dirname(path))),
        );
        if (kinds.includes('older'))
          targets.set(`${point}:${host}:${name}`, () => new Map([[host, putBack(now, old, placed)]]));
      }
    }
  }
  return { saved, ledger, targets };
}

function putBack(now: DiskImage, old: DiskImage, paths: readonly string[]): DiskImage {
  const isPutBack = ([path]: readonly [string, unknown]): boolean =>
    paths.some((root) => `${path}/`.startsWith(`${root}/`));
  return new Map([...[...now].filter((entry) => !isPutBack(entry)), ...[...old].filter(isPutBack)]);
}

/** Damages host 1 and starts the cluster. With the order `first`, that host has time to elect itself. */
export async function playRollback(
  machines: Machines,
  { saved, targets }: Rollbacks,
  { damage, path, order }: Case,
): Promise<void> {
  machines.settings = { ...operatedSettings, 'log.retention.check.interval.ms': 2_000 };
  if (damage === 'clock')
    for (const host of victims)
      machines.node(host).setWallOffset(saved.elapsedMs + (path === 'ahead' ? clockErrorMs : -clockErrorMs));
  else for (const [host, image] of (targets.get(path) as () => Disks)()) machines.node(host).disk.restore(image);
  if (order === 'first') {
    machines.start(victims);
    await machines.sim.runFor(2_500);
  }
  machines.start(hosts);
  if (damage !== 'clock') return;
  await electPreferred(machines);
  await machines.sim.runFor(5_000);
}
