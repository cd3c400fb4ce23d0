import { entryKey, isPage, objectKey, walk } from '@naru/broker/backup';
import { batchesOf } from '@naru/record';
import { expect, test } from 'vitest';
import { type backupWorld, range } from '../backup-rounds/backup-world.ts';
import { place, tieredWorld, topic } from './tiered-world.ts';

type World = Awaited<ReturnType<typeof backupWorld>>;
const harms = ['lose', 'archive', 'damage'] as const;

/** The full keys of the manifest, of the pages above an offset, and of its data object. */
async function keysOf({ point, manifest, store, state, run }: World, offset: number) {
  const saved = await manifest();
  const entries = await run(
    Array.fromAsync(walk(store(), saved, (each) => each.baseOffset <= offset && offset < each.endOffset)),
  );
  const keys = entries.map((entry) => `${state().id}/${entryKey(saved, entry)}`);
  const id = (await point()).partitions.find((each) => each.topic === topic)?.manifest ?? expect.unreachable();
  const root = `${state().id}/${objectKey(saved, id, 'manifest')}`;
  const object = entries.find((entry) => !isPage(entry)) ?? expect.unreachable();
  return { manifest: root, index: keys[0] ?? '', page: keys.at(-2) ?? '', data: keys.at(-1) ?? '', object };
}

/** The offsets below 100 are remote, and those below 150 are saved. */
async function halfRemote(brokers = 1) {
  const world = await tieredWorld({}, { brokers });
  const keepLocally = (ms: number) => world.run(world.wire().alter({ 'local.retention.ms': ms }));
  await world.send(100);
  await world.offload();
  await keepLocally(3_600_000);
  await world.send(50);
  await world.offload();
  expect(world.localStarts()).toEqual(Array(brokers).fill(100));
  return { ...world, keepLocally };
}

function isReported({ cluster }: World): boolean {
  return cluster.broker(1).conditions.some(({ name }) => name === 'backup-damaged');
}

test.each(harms)('records stay on the disks until their object is uploaded again: %s', async (harm) => {
  const world = await halfRemote();
  const { bucket, sim, keepLocally, localStarts, read } = world;
  const { data, object } = await keysOf(world, 130);
  bucket[harm](data, 70);
  bucket.faults = { readOnly: true };
  await keepLocally(0);
  expect(await world.cluster.untilCondition(1, 'backup-damaged')).toContain(data);
  expect(localStarts()).toEqual([object.baseOffset]);
  bucket.heal();
  await world.offload();
  await sim.runUntil(() => !isReported(world) && localStarts()[0] === 150, 10_000);
  expect(await read()).toEqual(range(0, 150).map(String));
});

test('a low limit on downloads does not keep saved records on the disks', async () => {
  const { sim, run, client, keepLocally, localStarts } = await halfRemote();
  const set = { 'remote.log.manager.fetch.max.bytes.per.second': 1 };
  const admin = client.admin();
  await run(admin.incrementalAlterConfigs([{ resource: { type: 'broker', name: '' }, set }]).orThrow());
  await keepLocally(0);
  await sim.runFor(3_000);
  expect(localStarts()).toEqual([150]);
});

test('resume repairs a partition with remote records, and with it the earlier points', async () => {
  const world = await halfRemote();
  const { point } = world.state();
  for (const offset of [120, 135]) world.bucket.lose((await keysOf(world, offset)).data);
  await world.round('resumeBackup');
  expect(await world.values(point)).toEqual(range(0, 150));
});

test('the local rest of a lost object stays until the disk is short, and then moves to the quarantine', async () => {
  const world = await halfRemote();
  const { cluster, sim, bucket, localStarts } = world;
  const { data, object } = await keysOf(world, 100);
  bucket.lose(data);
  await world.keepLocally(0);
  await cluster.untilCondition(1, 'backup-damaged');
  await sim.runFor(3_000);
  expect(localStarts()).toEqual([100]);
  cluster.node('b1').disk.tree.setFreeBytes(50_000);
  await sim.runUntil(() => localStarts()[0] === 150);
  const [, rest = Buffer.alloc(0)] = [...bucket.objects].find(([key]) => key.includes('/quarantine/')) ?? [];
  expect([...batchesOf(rest)].map(({ header }) => header.baseOffset)).toEqual(range(100, object.endOffset));
});

test('a replica that returns with the last copy uploads it', async () => {
  const world = await halfRemote(3);
  const { cluster, sim, bucket, send, offload } = world;
  cluster.crashBroker(3);
  await sim.runFor(4_000);
  await world.keepLocally(0);
  await send(10);
  await offload();
  expect(world.localStarts()).toEqual([160, 160]);
  bucket.damage((await keysOf(world, 125)).data, 70);
  bucket.faults = { latencyMs: 300 };
  await cluster.restartBroker(3);
  await sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
  expect([await world.values(), world.quarantined(3)]).toEqual([range(0, 160), []]);
});

test.each(['manifest', 'index', 'page'] as const)('a lost %s is rebuilt from the data objects', async (kind) => {
  const world = await halfRemote(2);
  const { bucket, offload, values } = world;
  const [keys, last] = [await keysOf(world, 50), await keysOf(world, 149)];
  bucket.lose(keys[kind]);
  bucket.lose(last.data);
  for (let i = 0; i < 4; i++) await offload();
  expect([await values(), isReported(world)]).toEqual([range(0, 150), false]);
  expect((await keysOf(world, 50)).data).toBe(keys.data);
});

test('what no replica has is reported until it is back or deleted, and new records still leave the disks', async () => {
  const world = await tieredWorld({}, { brokers: 1 });
  const { cluster, sim, run, client, bucket, send, offload, call } = world;
  await send(100);
  await offload();
  const [{ data, page, object }, last] = [await keysOf(world, 50), await keysOf(world, 99)];
  const intact = bucket.objects.get(data) as Buffer;
  bucket.lose(data);
  const consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([place]);
  for (let i = 0; i < 10; i++) await run(consumer.poll(100));
  const text = await cluster.untilCondition(1, 'backup-damaged');
  expect(text).toContain(`events-0 is not saved at offsets ${object.baseOffset} to ${object.endOffset - 1}`);
  expect((await call('describeBackup')).status?.problem).toBe(text);
  await run(consumer.close());
  bucket.objects.set(data, intact);
  await sim.runUntil(() => !isReported(world), 10_000);

  for (const key of [data, page, last.data]) bucket.lose(key);
  for (const beforeOffset of [50, 100]) {
    await run(
      client
        .admin()
        .deleteRecords([{ ...place, beforeOffset }])
        .orThrow(),
    );
    await send(50);
    await offload();
    await sim.runFor(1_000);
    expect([world.localStarts(), isReported(world)]).toEqual([[100 + beforeOffset], beforeOffset === 50]);
  }
});

test('a partition that has lost all its objects continues when its remote records are given up', async () => {
  const world = await halfRemote();
  const { bucket, run, client, send, round, offload, values } = world;
  for (const key of [...bucket.objects.keys()]) if (key.includes('/partitions/')) bucket.lose(key);
  await send(10);
  expect((await round()).problem).toContain('give up the records below offset 100');
  await run(
    client
      .admin()
      .deleteRecords([{ ...place, beforeOffset: 100 }])
      .orThrow(),
  );
  await offload();
  expect([await values(), isReported(world)]).toEqual([range(100, 160), false]);
});

test('the last point from before a lost object stays until that object is back', async () => {
  const world = await tieredWorld({}, { brokers: 1 });
  const { sim, run, bucket, send, offload, enable, store, state, values } = world;
  await send(10);
  await offload();
  const { point } = state();
  await send(30);
  await offload();
  const { data } = await keysOf(world, 20);
  bucket.archive(data);
  await enable({ intervalMs: 1_000, retainedPoints: 1 });
  await sim.runFor(6_000);
  expect(await values(point)).toEqual(range(0, 10));
  expect((await run(store().listPoints())).length).toBeLessThanOrEqual(3);
  bucket.archived.clear();
  await sim.runFor(3_000);
  await expect(values(point)).rejects.toThrow('is missing');
});

test('the pass over an idle, untiered topic continues after restarts, and repairs within transactions', async () => {
  const brokerConfig = { 'backup.scrub.interval.ms': 1_000 };
  const world = await tieredWorld({ 'remote.storage.enable': 'false' }, { brokers: 1, brokerConfig });
  const { cluster, run, client, bucket, offload } = world;
  const producer = client.producer({ transactionalId: 'one' });
  await run(
    producer.transaction(async (transaction) => {
      for (const value of range(0, 25)) await transaction.send({ topic, key: Buffer.alloc(1_000), value: `${value}` });
    }),
  );
  await offload();
  const keys = [(await keysOf(world, 22)).data, (await keysOf(world, 23)).data];
  const intact = keys.map((key) => bucket.objects.get(key));
  bucket.damage(keys[0] ?? '', 70);
  bucket.lose(keys[1] ?? '');
  for (let i = 0; i < 4; i++) {
    await run(cluster.closeBroker(1));
    cluster.crashBroker(1);
    await cluster.restartBroker(1);
    await cluster.untilLed(topic, 0);
    await offload();
  }
  expect(keys.map((key) => bucket.objects.get(key))).toEqual(intact);
});

test.each([2, 3])(
  'the last replica is saved, but keeps its records until a witness is back: %i brokers',
  async (brokers) => {
    const world = await tieredWorld({ 'min.insync.replicas': '1' }, { brokers });
    const { cluster, sim, run, send, offload, values, localStarts } = world;
    await run(
      world.client
        .admin()
        .alterPartitionReassignments([{ ...place, replicas: [1, 2] }])
        .orThrow(),
    );
    await sim.runFor(1_000);
    await send(10);
    await offload();
    cluster.crashBroker(2);
    await sim.runFor(4_000);
    for (const end of [30, 50]) {
      await send(20);
      await offload();
      expect([await values(), localStarts()[0]]).toEqual([range(0, end), 10]);
    }
    await cluster.restartBroker(2);
    await sim.runUntil(() => cluster.isrOf(topic, 0).length === 2);
    await offload();
    expect([await values(), localStarts()[0]]).toEqual([range(0, 50), 50]);
  },
);
