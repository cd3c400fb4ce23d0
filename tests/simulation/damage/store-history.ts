import { decodeManifest, decodePoint, indexLevel, objectKey } from '@naru/broker/backup';
import { BackupOperator } from '../backup/operator.ts';
import { storeUrl } from '../backup/parameters.ts';
import { storedObjectsOf } from '../backup/stored-objects.ts';
import { RunLog } from '../swarm/run-log.ts';
import { transactionalProducer, writeLastChanges, writePast } from './history.ts';
import type { Ledger } from './ledger.ts';
import { ids, Machines, type SavedDisks } from './machines.ts';
import { createQueue, workAndCrash } from './queue.ts';
import { Writes } from './writes.ts';

export const tiered = { topic: 'archive', partition: 0 };
/** Rounds run only on request, and every partition has several objects. */
export const backupSettings = { intervalMs: 3_600_000, retainedPoints: 100, objectBytes: 512 };

/** A stopped cluster whose last point has everything that it has acknowledged. */
export interface StorePast {
  readonly saved: SavedDisks;
  /** The disks and the store one point earlier. */
  readonly older: SavedDisks;
  readonly ledger: Ledger;
  /** The keys of the objects that a restore of the last point uses, by names that do not change with the code. */
  readonly keys: ReadonlyMap<string, string>;
}

export function operatorOf({ clientNode, runLog }: Machines): BackupOperator {
  return new BackupOperator(clientNode.runtime, runLog);
}

export function savePoint(machines: Machines): Promise<string> {
  return machines.complete('a point is complete (B4)', operatorOf(machines).savePoint());
}

export async function expireEarlierPoints(machines: Machines): Promise<void> {
  const point = await savePoint(machines);
  const bucket = machines.sim.bucket(storeUrl);
  bucket.heal();
  machines.misdirected.clear();
  const changed = operatorOf(machines).enable({ ...backupSettings, intervalMs: 1_000, retainedPoints: 1 });
  const { backupId } = await machines.complete('the retention of points is shortened', changed);
  await machines.until('earlier points expire (B4)', () => !bucket.objects.has(`${backupId}/points/${point}`));
  await machines.sim.runFor(500);
}

/** Continues the usual history with a backup, a tiered topic and a share group. */
export async function prepareStore(): Promise<StorePast> {
  const machines = new Machines('store', new RunLog());
  const ledger: Ledger = { partitions: [], topics: new Map(), groupOffsets: new Map(), producerId: -1 };
  const writes = new Writes(machines, ledger);
  const run = <Value>(work: Promise<Value>): Promise<Value> => machines.complete('the past is written', work);
  const offload = async (offset: number): Promise<string> => {
    const point = await savePoint(machines);
    const isRemote = (id: number): boolean => (machines.replica(id, tiered)?.log.logStartOffset ?? 0) > offset;
    await machines.until('records are only in the store', () => ids.every(isRemote));
    return point;
  };
  await writePast(machines, ledger);
  const { backupId } = await run(operatorOf(machines).enable(backupSettings));
  await writes.createTopic(tiered.topic, [[1, 2, 3]], { 'remote.storage.enable': 'true', 'local.retention.ms': '500' });
  const producer = transactionalProducer(machines);
  await run(writes.send({ archived: 'first'.repeat(100) }));
  // Enough objects for pages.
  for (let i = 0; i < 5; i++) await run(writes.send({ paged: `${i}`.repeat(500) }, tiered.topic));
  await run((await run(writes.begin(producer, 'archived'))).transaction.abort());
  ledger.queue = await createQueue(machines);
  await offload(0);
  const older = machines.save();
  await run(writes.commit(producer, 'archived', 'second'.repeat(100)));
  await machines.sim.runFor(1_500);
  await workAndCrash(machines, ledger.queue, 'naru');
  await writeLastChanges(machines, ledger);
  const point = await offload(8);
  await machines.stopAll();
  return {
    saved: machines.save(),
    older,
    ledger,
    keys: keysOf(machines.sim.bucket(storeUrl).objects, backupId, point),
  };
}

function keysOf(objects: ReadonlyMap<string, Buffer>, backupId: string, point: string): Map<string, string> {
  const keys = new Map([['marker', `backups/${backupId}`]]);
  const add = (name: string, key: string): Buffer => {
    keys.set(name, `${backupId}/${key}`);
    return objects.get(`${backupId}/${key}`) as Buffer;
  };
  for (const saved of decodePoint(point, add('point', `points/${point}`)).partitions) {
    if (saved.manifest === undefined || saved.partition > 0) continue;
    const manifest = decodeManifest(
      point,
      add(`${saved.topic}/manifest`, objectKey(saved, saved.manifest, 'manifest')),
    );
    const stored = storedObjectsOf(manifest, (key, { level }) =>
      add(`${saved.topic}/${level === indexLevel ? 'index' : 'page'}`, key),
    );
    for (const [index, object] of stored.entries()) {
      add(`${saved.topic}/${index === 0 ? 'first' : 'last'}/data`, objectKey(saved, object, 'data'));
    }
  }
  return keys;
}
