import { expect, test } from 'vitest';
import { defaultLogConfig } from '../log-config.ts';
import type { PartitionLog } from '../partition-log.ts';
import { keyedBatch, recordsOf } from '../testing/compacted-log.ts';
import { LogWorld } from '../testing/log-world.ts';

const hourMs = 3_600_000;

/** `stateBytesMin` is 10,000, which is the size of about 90 records. */
async function start() {
  const world = new LogWorld('state', { ...defaultLogConfig, 'cleanup.policy': ['compact'] });
  world.cleaner = { ...world.cleaner, backoffMs: 15_000 };
  await world.start();
  const open = async (topic: string): Promise<PartitionLog> => {
    const log = await world.log(topic, topic.padEnd(22, 'A'));
    await world.complete(log.assignEpoch(0, 0));
    return log;
  };
  const log = await open('__state');
  const write = async (count: number, keys: number, value: string | null = 'v', to = log): Promise<void> => {
    for (let i = 0; i < count; i++) to.appendAsLeader(keyedBatch([{ key: `${i % keys}`.padEnd(40), value }]), 0, 0);
    await world.complete(to.flush());
  };
  const passes = (): number | undefined => world.manager.cleanerCounts?.passes;
  return { world, sim: world.simulation, log, open, write, passes };
}

test('a small log and the logs of other topics are not rolled', async () => {
  const { sim, log, open, write } = await start();
  const other = await open('table');
  await write(80, 1);
  await write(800, 1, 'v', other);
  await sim.runFor(hourMs);
  expect([log.segmentsCount, other.segmentsCount]).toEqual([1, 1]);
});

test('a growing state is copied a constant number of times, and then left alone', async () => {
  const { world, sim, log, passes } = await start();
  for (let i = 0; i < 2_000; i++) {
    log.appendAsLeader(keyedBatch([{ key: `${i}`.padEnd(40), value: 'v' }]), 0, 0);
    await sim.runFor(20);
  }
  await sim.runFor(hourMs);
  expect(world.manager.cleanerCounts?.bytesAfter).toBeLessThan(3.5 * log.sizeBytes);
  const before = passes();
  await sim.runFor(2 * hourMs);
  expect(passes()).toBe(before);
});

test.each([
  ['a few tombstones stay for delete.retention.ms', 50, true, 50],
  ['many tombstones are removed early', 500, true, 0],
  ['many tombstones stay while a replica is out of sync', 500, false, 500],
])('%s', async (_, keys, isFullyReplicated, left) => {
  const { world, sim, log, write, passes } = await start();
  world.isFullyReplicated = isFullyReplicated;
  await write(500, keys);
  await write(keys, keys, null);
  await sim.runFor(hourMs / 4);
  expect(await recordsOf(world, log)).toHaveLength(left);
  expect(passes()).toBeLessThan(5);
});

test('a replay sees no cleaning, also if the pass has begun before it', async () => {
  const { world, sim, log, write } = await start();
  await write(500, 1);
  void world.manager.compact();
  await sim.runUntil(() => [...world.node.disk.files().keys()].some((path) => path.endsWith('.cleaned')));
  const { promise, resolve } = Promise.withResolvers<void>();
  void log.lifecycle.withoutCleaning(() => promise);
  await sim.runFor(60_000);
  expect(await recordsOf(world, log)).toHaveLength(500);
  resolve();
  await sim.runFor(60_000);
  expect(await recordsOf(world, log)).toHaveLength(1);
});

test('the cleaning of a state topic does not wait for that of another topic', async () => {
  const { world, sim, log, open, write } = await start();
  const other = await open('table');
  await write(10, 1, 'v', other);
  other.updateConfig({ ...other.config, 'segment.ms': 1 });
  const { promise, resolve } = Promise.withResolvers<void>();
  let isBlocked = false;
  other.lifecycle.replaceSegments = () => {
    isBlocked = true;
    return promise.then(() => false);
  };
  await sim.runUntil(() => isBlocked);
  await write(500, 1);
  await sim.runFor(2_000);
  expect(await recordsOf(world, log)).toHaveLength(1);
  resolve();
});
