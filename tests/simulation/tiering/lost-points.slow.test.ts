// What the damage sweep does not reach: other clusters, held points, and records that are gone for good.
import { findBackups } from '@naru/broker';
import { encodeManifest, hashOf, kindOf, type ObjectKind, objectKey } from '@naru/broker/backup';
import { objectStoreOf } from '@naru/runtime';
import { expect, test } from 'vitest';
import { examineBackup } from '../../../services/cli/src/doctor/backup.ts';
import { range, url } from '../backup-rounds/backup-world.ts';
import { place, tieredWorld, topic } from './tiered-world.ts';

/** Two points have each moved 30 records to the store. */
async function twoPoints() {
  const world = await tieredWorld({}, { brokers: 1 });
  const { cluster, bucket, send, offload } = world;
  for (let i = 0; i < 2; i++) await send(30).then(offload);
  const intact = new Map(bucket.objects);
  const keysOf = (kind: ObjectKind): string[] => [...intact.keys()].filter((key) => kindOf(key) === kind).sort();
  const loseAll = (...kinds: ObjectKind[]): void => {
    for (const key of kinds.flatMap(keysOf)) bucket.lose(key);
  };
  const putBack = (key: string): void => void bucket.objects.set(key, intact.get(key) as Buffer);
  const restart = async (): Promise<void> => {
    cluster.crashBroker(1);
    await cluster.restartBroker(1);
    await cluster.untilLed(topic, 0);
  };
  const doctor = async (): Promise<string> =>
    (await world.run(examineBackup(world.client.admin()))).findings.map(({ what }) => what).join();
  return { ...world, pointKey: keysOf('point').at(-1) ?? '', keysOf, loseAll, putBack, restart, doctor };
}

test.each(['lose', 'archive'] as const)(
  'the doctor finds a point that is gone between two rounds: %s',
  async (harm) => {
    const { sim, bucket, pointKey, doctor, values } = await twoPoints();
    bucket[harm](pointKey);
    expect(await doctor()).toContain(pointKey);
    await sim.runFor(2_000);
    expect([await doctor(), await values()]).toEqual(['', range(0, 60)]);
  },
);

test('a lost earlier point is reported until the operator accepts the loss', async () => {
  const { cluster, sim, bucket, keysOf, round } = await twoPoints();
  bucket.lose(keysOf('point')[1] ?? '');
  await round();
  expect(await cluster.untilCondition(1, 'backup-impaired')).toContain('the point before point 3 is missing');
  await round('resumeBackup');
  await sim.runUntil(() => !cluster.broker(1).conditions.some(({ name }) => name.startsWith('backup')), 5_000);
});

test('a store that another cluster has taken over is read, but not repaired', async () => {
  const { sim, run, bucket, store, loseAll, restart, read, state, round, values } = await twoPoints();
  loseAll('point', 'manifest');
  await run(store().writeMarker('other'));
  const before = new Map(bucket.objects);
  await restart();
  expect(await read()).toEqual(range(0, 60).map(String));
  await sim.runFor(5_000);
  expect([state().suspension, bucket.objects]).toEqual([expect.stringContaining('other'), before]);
  await round('resumeBackup');
  expect(await values()).toEqual(range(0, 60));
});

test('an empty store is reported, and gets no objects', async () => {
  const { bucket, round, doctor } = await twoPoints();
  bucket.objects.clear();
  await round();
  expect([await doctor(), bucket.objects.size]).toEqual([expect.stringContaining('check the store'), 0]);
});

test('a lost marker hides no backup, and is written again', async () => {
  const { cluster, run, bucket, loseAll, round, store, state } = await twoPoints();
  loseAll('marker');
  bucket.objects.set('0/unrelated', Buffer.alloc(1));
  expect(await run(findBackups(objectStoreOf(cluster.client.runtime, url)))).toMatchObject([{ id: state().id }]);
  await round();
  expect(await run(store().readMarker())).toBe(state().clusterId);
});

test('two uploads of one round are not guessed at, and the point decides when it is back', async () => {
  const { run, bucket, store, state, manifest, pointKey, putBack, round, call, values } = await twoPoints();
  await call('holdBackupPoint', { round: 2 });
  const bytes = encodeManifest({ ...(await manifest()), epochs: [] });
  await run(store().put(objectKey(await manifest(), { round: state().round, hash: hashOf(bytes) }, 'manifest'), bytes));
  bucket.lose(pointKey);
  expect((await round()).problem).toContain('events-0 is not saved');
  putBack(pointKey);
  await round();
  expect(await values()).toEqual(range(0, 60));
});

test.each(['put back', 'given up'])('the objects of a lost held point stay until it is %s', async (cure) => {
  const { cluster, sim, run, client, bucket, pointKey, keysOf, putBack, state, call, enable, values } =
    await twoPoints();
  const { round, point } = state();
  await call('holdBackupPoint', { round });
  await run(client.admin().deleteTopics([topic]).orThrow());
  bucket.lose(pointKey);
  await enable({ intervalMs: 1_000, retainedPoints: 1 });
  expect(await cluster.untilCondition(1, 'backup-impaired')).toContain(`give-up --point ${round}`);
  await sim.runFor(10_000);
  if (cure === 'put back') putBack(pointKey);
  else await call('giveUpBackupPoint', { round });
  await sim.runFor(10_000);
  expect(cluster.broker(1).conditions.filter(({ name }) => name.startsWith('backup'))).toEqual([]);
  if (cure === 'put back') expect(await values(point)).toEqual(range(0, 60));
  else expect(keysOf('data').filter((key) => bucket.objects.has(key))).toEqual([]);
});

test.each<ObjectKind[]>([['point', 'manifest'], ['manifest'], ['page']])(
  'the records around a lost data object stay readable without any %s',
  async (...kinds) => {
    const { sim, run, client, bucket, state, manifest, loseAll, restart, round, doctor, values } = await twoPoints();
    const saved = await manifest();
    const lost = saved.objects.at(-2) ?? expect.unreachable();
    loseAll(...kinds);
    bucket.lose(`${state().id}/${objectKey(saved, lost, 'data')}`);
    await restart();
    const consumer = client.consumer();
    consumer.assign([place]);
    for (const expected of [range(0, lost.baseOffset), range(lost.endOffset, 60)]) {
      consumer.seek(place, BigInt(expected[0] ?? 0));
      const offsets: number[] = [];
      for (let i = 0; i < 30; i++) for (const { offset } of await run(consumer.poll(200))) offsets.push(Number(offset));
      expect(offsets).toEqual(expected);
    }
    expect(await doctor()).toContain(`below offset ${lost.endOffset}`);
    await run(
      client
        .admin()
        .deleteRecords([{ ...place, beforeOffset: lost.endOffset }])
        .orThrow(),
    );
    await round();
    await sim.runFor(2_000);
    expect([await doctor(), await values()]).toEqual(['', range(lost.endOffset, 60)]);
  },
);
