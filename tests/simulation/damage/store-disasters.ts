import type { Broker } from '@naru/broker';
import { QuorumClient, restoreCoordinator } from '@naru/coordinator';
import { batchLayout, crc32c } from '@naru/record';
import type { DiskImage, SimulatedDisk } from '@naru/runtime/simulated';
import { storeUrl } from '../backup/parameters.ts';
import { replaceObjects, wrongStoreUrl } from '../backup/watched-store.ts';
import { batchesIn } from '../checkers/truth.ts';
import { RunLog } from '../swarm/run-log.ts';
import { require } from '../swarm/violation.ts';
import { electPreferred } from './history.ts';
import type { Ledger } from './ledger.ts';
import { hosts, Machines } from './machines.ts';
import { backupSettings, operatorOf, type StorePast, savePoint, tiered } from './store-history.ts';
import { Writes } from './writes.ts';

/** Begins with the stopped cluster, and ends with a running one whose next point must have the whole ledger. */
type Disaster = (machines: Machines, ledger: Ledger, past: StorePast) => Promise<void>;

/** Host 1 is the faulty one. Its broker is the first choice for most uploads. */
export const storeDisasters: Readonly<Record<string, Disaster>> = {
  // Row 101: records that are not saved yet differ, although their checksums are valid.
  'wrong-log': async (machines, ledger) => {
    machines.settings = { 'log.memory.bytes': 0 };
    await startAndWrite(machines, ledger, 'genuine');
    // The broker keeps running, because a restarted replica is compared with the others and repaired.
    replaceValue(machines.node('b1').disk, 'genuine', 'changed');
  },
  'older-host': (machines, ledger, { older }) => {
    for (const host of machines.nodesOn(1)) machines.node(host).disk.restore(older.disks.get(host) as DiskImage);
    return startAndWrite(machines, ledger);
  },
  'emptied-host': (machines, ledger) => {
    for (const host of machines.nodesOn(1)) machines.node(host).disk.restore(new Map());
    return startAndWrite(machines, ledger);
  },
  'wrong-endpoint': (machines, ledger) => misdirect(machines, ledger, new Map()),
  'copied-mount': (machines, ledger, { saved }) => misdirect(machines, ledger, saved.objects),
  'older-mount': (machines, ledger, { older }) => misdirect(machines, ledger, older.objects),
  'missing-mount': (machines, ledger) => {
    machines.sim.bucket(storeUrl).faultsOf.set('b1', { missing: true });
    return startAndWrite(machines, ledger);
  },
  // Row 109: the runner dies while acknowledgements wait for it, and without the store no later round releases them.
  'abandoned-cut': async (machines, ledger) => {
    await startAndWrite(machines, ledger);
    const isHeld = ({ replicas }: Broker): boolean => replicas.highWatermarks.defers({ holdEnded: () => {} });
    void operatorOf(machines).requestPoint();
    await machines.until('all brokers hold their high watermarks', () => machines.brokers.values().every(isHeld));
    machines.kill([`b${machines.metadata?.backup?.runnerId}`]);
    machines.sim.bucket(storeUrl).faults = { outage: 'refuse' };
    await startAndWrite(machines, ledger);
    machines.sim.bucket(storeUrl).heal();
  },
  'recreated-topic': async (machines, ledger) => {
    await startAndWrite(machines, ledger);
    await machines.complete('a topic is deleted', machines.client.admin().deleteTopics([tiered.topic]).orThrow());
    await machines.until('the brokers have forgotten it', () => !machines.metadata?.topics.has(tiered.topic));
    ledger.partitions.splice(
      ledger.partitions.findIndex(({ topic }) => topic === tiered.topic),
      1,
    );
    await new Writes(machines, ledger).createTopic(tiered.topic, [[1, 2, 3]], ledger.topics.get(tiered.topic)?.config);
    await startAndWrite(machines, ledger);
  },
  // The recovered metadata knows neither the last point nor the records that have left the disks since then.
  'older-metadata': async (machines, ledger, { older }) => {
    machines.node('c1').disk.restore(older.disks.get('c1') as DiskImage);
    await recover(machines, ledger, ['c2', 'c3']);
  },
  'two-lost-hosts': (machines, ledger) =>
    recover(
      machines,
      ledger,
      [2, 3].flatMap((host) => machines.nodesOn(host)),
    ),
  'clone-starts-first': (machines, ledger, past) => runBesideClone(machines, ledger, past, 6_000),
  'clone-starts-together': (machines, ledger, past) => runBesideClone(machines, ledger, past, 0),
};

export async function startAndWrite(machines: Machines, ledger: Ledger, value = 'first'): Promise<void> {
  machines.start(hosts);
  await electPreferred(machines);
  await machines.complete('records are acknowledged (B5)', new Writes(machines, ledger).send({ during: value }));
}

export async function resume(machines: Machines): Promise<void> {
  await machines.complete('the backup is resumed', operatorOf(machines).resume());
}

/** The operator sees that rounds have problems, and tries `resume` before finding the cause. */
async function misdirect(
  machines: Machines,
  ledger: Ledger,
  objects: ReadonlyMap<string, Buffer> = new Map(),
): Promise<void> {
  replaceObjects(machines.sim.bucket(wrongStoreUrl).objects, objects);
  machines.misdirected.add('b1');
  await startAndWrite(machines, ledger);
  await savePoint(machines);
  machines.sim.at(2_000, () => machines.misdirected.clear());
  await resume(machines);
}

async function recover(machines: Machines, ledger: Ledger, lost: readonly string[]): Promise<void> {
  for (const host of lost) machines.node(host).disk.restore(new Map());
  const client = new QuorumClient(machines.node('c1').restart(), machines.coordinatorConfig(1));
  await machines.complete('the metadata is recovered', restoreCoordinator(client, {}));
  machines.kill(['c1']);
  await startFromCoordinator1(machines);
  await startAndWrite(machines, ledger);
  require(isSuspended(machines), 'recovered cluster is not suspended (B7)', () => `${lost} were lost`);
  // A recovery forgets the recorded deletions, and a new replica copies the whole batch in which a log starts.
  await new Writes(machines, ledger).deleteRecords('events', 1);
  await resume(machines);
}

/** Empty coordinators and a broker would otherwise found a new cluster. */
export async function startFromCoordinator1(machines: Machines): Promise<void> {
  machines.start(['c1']);
  await machines.until('coordinator 1 leads', () => machines.coordinators.get(1)?.status().role === 'leader');
  machines.start(hosts);
}

/** Row 104: a copy of all disks runs in another network, with the same store. The simulations take turns. */
async function runBesideClone(machines: Machines, ledger: Ledger, past: StorePast, leadMs: number): Promise<void> {
  const clone = new Machines('clone', new RunLog(), past.saved);
  const { objects } = machines.sim.bucket(storeUrl);
  Object.assign(clone.sim.bucket(storeUrl), { objects });
  await startAndWrite(machines, ledger, 'original');
  await startAndWrite(clone, structuredClone(past.ledger), 'clone');
  for (const each of [machines, clone]) void operatorOf(each).enable({ ...backupSettings, intervalMs: 1_000 });
  await clone.sim.runFor(leadMs);
  for (let turn = 0; turn < 2_000; turn++) {
    const current = turn % 2 === 0 ? machines : clone;
    const before = isSuspended(current) ? objects.size : undefined;
    await current.sim.runFor(5);
    require(objects.size === (before ?? objects.size), 'suspended cluster writes (B7)', () => `in turn ${turn}`);
  }
  require([machines, clone].some(isSuspended), 'two clusters write to one backup (B7)', () => 'for 5 seconds');
  await resume(machines);
}

function isSuspended({ metadata }: Machines): boolean {
  return metadata?.backup?.suspension !== undefined;
}

function replaceValue(disk: SimulatedDisk, value: string, replacement: string): void {
  for (const path of [...disk.files().keys()].filter((each) => each.endsWith('.log'))) {
    const { cached } = disk.tree.fileAt(path);
    for (const { bytes } of batchesIn(cached.view(0, cached.length))) {
      const batch = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      if (!batch.includes(value)) continue;
      batch.write(replacement, batch.indexOf(value));
      batch.writeUInt32BE(crc32c(batch.subarray(batchLayout.attributes)) >>> 0, batchLayout.crc);
    }
  }
}
