import { ObjectStoreError, type Runtime } from '@naru/runtime';
import { expect, test } from 'vitest';
import { withWatchedStore } from '../backup/watched-store.ts';
import { backupWorld, range, topic, url } from './backup-world.ts';

test('a full store recovers when fewer points are kept', async () => {
  let capacityBytes = 4_000_000;
  const onChange = (method: string, _key: string, sizeBytes = 0): void => {
    const usedBytes = [...bucket.objects.values()].reduce((sum, { length }) => sum + length, sizeBytes);
    if (method === 'put' && usedBytes > capacityBytes) throw new ObjectStoreError('unavailable', 'no space is left');
  };
  const wrap = (runtime: Runtime): Runtime => withWatchedStore(runtime, { onChange });
  const { cluster, sim, run, client, bucket, call, enable, state, store } = await backupWorld({}, { brokers: 1, wrap });
  const fill = async (name: string, count: number): Promise<void> => {
    const producer = client.producer();
    for (let i = 0; i < count; i++) await run(producer.send({ topic: name, value: Buffer.alloc(100_000) }));
  };
  await cluster.createTopic('old', 1, 1);
  await fill('old', 30);
  await enable({ intervalMs: 1_000, retainedPoints: 30 });
  await run(client.admin().deleteTopics(['old']));
  await sim.runFor(4_200);
  await fill(topic, 12);
  await sim.runUntil(() => state().failures === 8);
  await sim.runFor(500);
  expect((await run(store().listPoints())).filter(({ kind }) => kind === 'partial')).toHaveLength(1);
  expect([...bucket.objects.keys()].filter((key) => key.endsWith('.data'))).toHaveLength(30);
  capacityBytes = 3_000_000;
  expect((await call('enableBackup', { url, retainedPoints: 2 })).errorMessage).toBe('');
  await sim.runUntil(() => state().failures === 0, 10_000);
});

test('partial points with new records are limited like complete ones', async () => {
  const { cluster, sim, run, client, send, enable, store, values } = await backupWorld(
    {},
    { wrap: (runtime) => withWatchedStore(runtime, {}) },
  );
  await cluster.createTopic('single', 3, 1);
  for (const partition of range(0, 3)) await run(client.producer().send({ topic: 'single', partition, value: 'a' }));
  await enable({ intervalMs: 1_000, retainedPoints: 2, objectBytes: 256 });
  cluster.crashBroker(3);
  for (let i = 0; i < 10; i++) await send(5).then(() => sim.runFor(1_500));
  await sim.runFor(2_000);
  const partial = (await run(store().listPoints())).filter(({ kind }) => kind === 'partial');
  expect(partial.length).toBeLessThanOrEqual(3);
  expect(await values(partial.at(-1)?.name)).toEqual(range(0, 50));
});

test('a compacted log whose tombstones expire within an interval is not copied again', async () => {
  const config = {
    'cleanup.policy': 'compact',
    'segment.ms': '100',
    'min.cleanable.dirty.ratio': '0',
    'delete.retention.ms': '1',
  };
  const world = await backupWorld(config, { brokers: 2, brokerConfig: { 'log.cleaner.backoff.ms': 100 } });
  const { cluster, sim, run, client, send, enable, round, manifest } = world;
  const producer = client.producer();
  await send(60);
  await enable();
  for (let key = 1; key <= 15; key++) {
    await run(producer.send({ topic, key: `k${key}`, value: null }));
    await sim.runFor(300);
    if (key % 5 === 0) expect((await round()).problem).toBeUndefined();
  }
  expect(cluster.logOf(1, topic)?.removedBelow).toBeGreaterThan(60);
  expect((await manifest()).objects[0]?.round).toBe(1);
});
