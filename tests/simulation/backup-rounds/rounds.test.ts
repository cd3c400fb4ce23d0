import { objectKey, pointName } from '@naru/broker/backup';
import { expect, test, vi } from 'vitest';
import { BackupZnode } from '../../../services/broker/src/backup/backup-znode.ts';
import { MemoryBudget } from '../../../services/broker/src/memory/budget.ts';
import { backupWorld, range, topic, url } from './backup-world.ts';

test('each point extends its parent, and a slow partition does not collect tiny objects', async () => {
  const { send, enable, round, values, manifest, point, run, client } = await backupWorld();
  await send(30);
  const first = await enable();
  expect(await point()).toMatchObject({ kind: 'scheduled', parentHash: undefined });
  const { objects } = await manifest();
  await send(1);
  await round();
  expect(await values()).toEqual(range(0, 31));
  expect((await manifest()).objects).toEqual([...objects.slice(0, -1), expect.objectContaining({ round: 2 })]);
  await round();
  expect(await point()).toMatchObject({ kind: 'requested', round: 3, partitions: [{ manifest: { round: 2 } }] });

  await run(client.admin().deleteRecords([{ topic, partition: 0, beforeOffset: 20 }]));
  await round();
  expect(await values()).toEqual(range(20, 31));
  await run(client.admin().deleteTopics([topic]));
  await round();
  expect((await point()).partitions).toEqual([]);
  expect(await values(first.point)).toEqual(range(0, 30));
});

test('expiry leaves exactly the retained points and their objects', async () => {
  const { send, enable, sim, run, store, manifest, point, bucket, state } = await backupWorld({}, { brokers: 1 });
  await send(20);
  await enable({ intervalMs: 1_000, retainedPoints: 2 });
  await sim.runFor(500);
  for (let i = 0; i < 4; i++) {
    await send(1);
    await sim.runFor(1_000);
  }
  const points = await run(store().listPoints());
  expect(points.map(({ round }) => round)).toEqual([4, 5]);
  const named = new Set<string>();
  for (const { name } of points) {
    const saved = await manifest(name);
    for (const object of saved.objects) named.add(objectKey(saved, object, 'data'));
    for (const each of (await point(name)).partitions)
      if (each.manifest) named.add(objectKey(each, each.manifest, 'manifest'));
  }
  const keys = [...bucket.objects.keys()].filter((key) => key.includes('/partitions/'));
  expect(keys.sort()).toEqual([...named].map((key) => `${state().id}/${key}`).sort());
});

test('an outage of the store is reported, and points resume after it, also without the runner', async () => {
  const { cluster, sim, bucket, send, enable, state, values } = await backupWorld();
  await enable({ intervalMs: 1_000 });
  bucket.faults = { outage: 'refuse' };
  await send(3);
  expect(await cluster.untilCondition(2, 'backup-overdue')).toContain('no complete restore point');
  bucket.heal();
  cluster.crashBroker(state().runnerId);
  await sim.runUntil(() => state().failures === 0);
  expect(await values()).toEqual(range(0, 3));
});

test('other replicas step in for a broker without the store, and only the last replica saves without a witness', async () => {
  const { cluster, bucket, send, enable, round, values, point } = await backupWorld({ 'min.insync.replicas': '1' });
  await enable();
  bucket.faultsOf.set('b2', { missing: true });
  await send(3);
  expect((await round()).problem).toBeUndefined();
  cluster.crashBroker(3);
  await send(3);
  expect((await round()).problem).toContain('broker 2');
  expect(await cluster.untilCondition(2, 'backup-impaired')).toContain('could not save or confirm');
  expect(await values()).toEqual(range(0, 3));
  cluster.crashBroker(2);
  await cluster.sim.runFor(3_000);
  await round();
  expect((await point()).partitions).toMatchObject([{ endOffset: 6, witnessedEnd: 3 }]);
});

test('replicas that have compacted differently confirm each other', async () => {
  const config = { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0.01' };
  const world = await backupWorld(config, { brokers: 2, brokerConfig: { 'log.cleaner.backoff.ms': 100 } });
  const { cluster, sim, send, enable, round, values } = world;
  const uncleaned = cluster.logOf(2, topic);
  uncleaned?.updateConfig({ ...uncleaned.config, 'min.compaction.lag.ms': 3_600_000 });
  for (const save of [enable, round]) {
    await send(20, 2);
    await sim.runFor(500);
    await send(2, 2);
    await sim.runFor(1_000);
    expect(cluster.logOf(1, topic)?.sizeBytes).toBeLessThan((uncleaned?.sizeBytes ?? 0) / 2);
    expect((await save()).problem).toBeUndefined();
  }
  expect((await values()).slice(-2)).toEqual([42, 43]);
});

test('a slow upload keeps to its rate, and saves its progress in partial points', async () => {
  const brokerConfig = { 'remote.log.manager.copy.max.bytes.per.second': 50 };
  const { sim, send, enable, state, values } = await backupWorld({}, { brokers: 1, brokerConfig });
  await send(60);
  expect((await enable({ intervalMs: 30_000 })).problem).toContain('and continues');
  expect((await values()).length).toBeLessThan(60);
  await sim.runUntil(() => state().complete !== undefined, 600_000);
  expect(await values()).toEqual(range(0, 60));
});

test('a point of another cluster suspends the backup until it is resumed', async () => {
  const { cluster, sim, bucket, send, call, enable, round, values } = await backupWorld({}, { brokers: 1 });
  const { id } = await enable({ intervalMs: 2_000 });
  const timeMs = Math.floor(cluster.client.runtime.clock.wallMs());
  const foreign = pointName({ round: 7, timeMs, kind: 'scheduled', parentHash: undefined }, 'a'.repeat(32));
  bucket.objects.set(`${id}/points/${foreign}`, Buffer.alloc(1));
  const keys = [...bucket.objects.keys()];
  await send(3);
  expect(await cluster.untilCondition(1, 'backup-suspended')).toContain(foreign);
  expect((await call('requestBackupPoint')).errorMessage).toContain('suspended');
  expect((await call('resumeBackup')).errorMessage).toContain('may still be running');
  await sim.runFor(4_000);
  expect([...bucket.objects.keys()]).toEqual(keys);
  expect(await round('resumeBackup')).toMatchObject({ round: 8, problem: undefined });
  expect(await values()).toEqual(range(0, 3));
});

test.each(['.data', '.manifest', '/points/'])('resume replaces a damaged object: %s', async (kind) => {
  const { bucket, send, enable, round, values } = await backupWorld({}, { brokers: 1 });
  await send(30);
  await enable();
  bucket.damage([...bucket.objects.keys()].find((key) => key.includes(kind)) ?? '', 5);
  await expect(values()).rejects.toThrow('is damaged');
  await round('resumeBackup');
  expect(await values()).toEqual(range(0, 30));
});

test('bad requests name their cause and change nothing, and a disabled backup continues where it stopped', async () => {
  const { sim, bucket, send, call, enable, point, state } = await backupWorld();
  bucket.faultsOf.set('b3', { readOnly: true });
  for (const [request, cause] of [
    [{}, 'the URL of a store is required'],
    [{ url: 'backups' }, 'invalid URL'],
    [{ url, intervalMs: -1 }, 'interval'],
    [{ url, retainedPoints: -1 }, 'retained points'],
    [{ url, excludedTopics: ['a b'] }, 'neither a topic name'],
    [{ url, excludedTopics: ['_*'] }, 'cannot be excluded'],
    [{ url }, 'Broker 3 cannot use the store'],
  ] as const) {
    expect((await call('enableBackup', request)).errorMessage).toContain(cause);
  }
  await sim.runFor(1_000);
  expect([bucket.objects.size, (await call('describeBackup')).status]).toEqual([0, undefined]);
  bucket.heal();
  await send(3);
  const { id } = await enable({ intervalMs: 1_000, excludedTopics: ['ev*'] });
  expect((await point()).partitions).toMatchObject([{ startOffset: 3, endOffset: 3, manifest: undefined }]);
  expect((await call('disableBackup')).status?.state).toBe('disabled');
  await sim.runFor(3_000);
  expect(state().round).toBe(1);
  expect(await enable({ url: `${url}?timeout.ms=5000`, replacesExclusions: true })).toMatchObject({ id, round: 2 });
  expect((await point()).partitions).toMatchObject([{ startOffset: 0, endOffset: 3 }]);
});

test('a backup in format 1 gets pages in its next round, and no record is uploaded again', async () => {
  const { send, enable, round, manifest, values } = await backupWorld({}, { brokers: 2 });
  await send(150);
  const { update } = BackupZnode.prototype;
  const withoutPages = vi.spyOn(BackupZnode.prototype, 'update');
  withoutPages.mockImplementation(function (this: BackupZnode, change) {
    return update.call(this, (state) => {
      const { name, next } = change(state);
      return { name, next: { ...next, pageEntries: undefined, formatRound: undefined } };
    });
  });
  await enable({ objectBytes: 256 }).finally(() => withoutPages.mockRestore());
  const plain = await manifest();
  expect(plain.entries).toEqual(plain.objects);
  await round();
  const paged = await manifest();
  expect(paged.entries.length).toBeLessThan(plain.objects.length);
  expect([paged.objects, await values()]).toEqual([plain.objects, range(0, 150)]);
});

test('a witness whose store hangs delays a deletion only until the round has stalled, and does not delay a stop', async () => {
  const { cluster, sim, run, client, bucket, send, call, enable } = await backupWorld({}, { brokers: 2 });
  await enable();
  await send(3);
  bucket.faultsOf.set('b2', { outage: 'hang' });
  await call('requestBackupPoint');
  await sim.runFor(500);
  const deletion = client
    .admin()
    .deleteRecords([{ topic, partition: 0, beforeOffset: 2 }])
    .orThrow();
  await sim.runFor(5_000);
  expect(cluster.logOf(1, topic)?.logStartOffset).toBe(0);
  await run(deletion);
  const { clock } = cluster.client.runtime;
  const stoppingMs = clock.monotonicMs();
  await run(cluster.closeBroker(2));
  expect(clock.monotonicMs() - stoppingMs).toBeLessThan(2_000);
});

test('points are complete while topics are created all the time and a broker is down', async () => {
  const { cluster, sim, run, client, send, enable, round } = await backupWorld();
  await enable();
  cluster.crashBroker(3);
  await send(1);
  const admin = client.admin();
  let isCreating = true;
  const creating = (async () => {
    for (let i = 0; isCreating; i++)
      await admin.createTopics([{ name: `t${i}`, partitions: 1, replicationFactor: 2 }]).orThrow();
  })();
  await sim.runFor(20);
  expect((await round()).problem).toBeUndefined();
  isCreating = false;
  await run(creating);
});

test('rounds without room in the heap say so, and continue by themselves when there is room', async () => {
  const { sim, send, enable, state, values } = await backupWorld();
  await send(3);
  const check = vi.spyOn(MemoryBudget.prototype, 'checkRoomForRound').mockImplementation(() => {
    throw new Error('no room');
  });
  const failed = await enable().finally(() => check.mockRestore());
  expect([failed.problem, failed.point]).toEqual(['no room', undefined]);
  await sim.runUntil(() => state().complete !== undefined, 10_000);
  expect(await values()).toEqual([0, 1, 2]);
});
