import { expect, test } from 'vitest';
import { batchStating } from '../../../services/broker/src/log/testing/understated-batch.ts';
import { tieredWorld, topic } from './tiered-world.ts';

/** Appends without the validation of a request, and so stores what release 0.6.0 stored. */
async function earlierRelease(settings: Record<string, string>) {
  const world = await tieredWorld(settings, { brokers: 1 });
  const store = async (...batch: Parameters<typeof batchStating>) => {
    const found = world.cluster.broker(1).replicas.find(topic, '', 0);
    expect(found.kind === 'partition' && found.partition.append(batchStating(...batch), true).kind).toBe('appended');
    await world.sim.runFor(100);
  };
  const search = async (timeMs: number) =>
    Number(/^NONE offset (\S+)/.exec(await world.run(world.wire().offset(timeMs)))?.[1]);
  return { ...world, store, search };
}

test.each([1, 2])('remote records are found by time if one of %i batches is stored with -1', async (every) => {
  const { store, search, offload, localStarts } = await earlierRelease({ 'retention.ms': '-1' });
  const all: number[] = [];
  for (let i = 0; i < 15; i++) {
    const times = [10 * i + 5, 10 * i + 9, 10 * i];
    await store(i % every === 0 ? -1 : 10 * i + 9, times, i % 3 === 0 ? 'zstd' : 'none');
    all.push(...times);
    if (i % 5 === 4) await offload();
  }
  expect(localStarts()).toEqual([45]);
  for (let timeMs = 0; timeMs < 160; timeMs += 7)
    expect(await search(timeMs), `time ${timeMs}`).toBe(all.findIndex((each) => each >= timeMs));
  expect(await search(-3)).toBe(43);
});

test('a search that cannot read all such batches in time returns an earlier offset', async () => {
  const { store, search, offload, bucket } = await earlierRelease({ 'retention.ms': '-1' });
  for (let i = 0; i < 40; i++) await store(-1, [i], 'none', 2_000);
  await offload();
  bucket.faults = { latencyMs: 200 };
  expect(await search(39)).toSatisfy((offset: number) => offset > 0 && offset < 39);
});

test('a search whose samples take too long fails instead of skipping an object with only such batches', async () => {
  const { store, search, offload, bucket } = await earlierRelease({ 'retention.ms': '-1' });
  for (let i = 0; i < 20; i++) await store(-1, [i], 'none', 200);
  await offload();
  bucket.faults = { latencyMs: 1_500 };
  expect(await search(10)).toBeNaN();
  bucket.heal();
  expect(await search(10)).toBe(10);
});

test('an old record with a corrected header does not let the earlier records of its object expire', async () => {
  const { sim, store, search, offload, localStarts } = await earlierRelease({ 'retention.ms': '30000' });
  await store(-1, [5], 'none', 1);
  await store(5, [5], 'none', 1);
  await offload();
  await sim.runFor(10_000);
  expect([localStarts(), await search(-2)]).toEqual([[2], 0]);
  await sim.runFor(30_000);
  expect(await search(-2)).toBe(2);
});

test.each([
  ['follows an ordinary object', -1, 1],
  ['cannot be read', -1, 0],
  ['has only correct headers', 5, 2],
])('an object with batches from before and after an upgrade %s', async (situation, statedMs, start) => {
  const world = await earlierRelease({ 'retention.ms': '-1' });
  const { cluster, sim, store, search, offload, bucket } = world;
  if (situation === 'follows an ordinary object') {
    await store(5, [5], 'none', 20_000);
    await offload();
  }
  await store(statedMs, [5], 'none', 1);
  await world.run(cluster.closeBroker(1));
  cluster.crashBroker(1);
  await cluster.restartBroker(1);
  await cluster.untilLed(topic, 0);
  await store(5, [5], 'none', 1);
  await offload();
  if (situation === 'cannot be read') bucket.faults = { latencyMs: 3_000 };
  await world.run(world.wire().alter({ 'retention.ms': 30_000 }));
  await sim.runFor(15_000);
  expect(await search(-2)).toBe(start);
  await sim.runFor(25_000);
  expect(await search(-2)).toBe(await search(-1));
});
