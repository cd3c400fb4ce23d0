import { expect, test } from 'vitest';
import { backupWorld, topic } from './backup-world.ts';

const intervalMs = 20_000;

/** Returns at the start of a scheduled round with 10 MB. */
async function duringRound(brokerConfig = {}, topicConfig = {}) {
  const world = await backupWorld(topicConfig, { brokers: 1, brokerConfig });
  const { sim, run, client, enable, state, cluster } = world;
  await enable({ intervalMs, objectBytes: 1 << 20 });
  const records = Array.from({ length: 100 }, () => ({ topic, key: 'key', value: Buffer.alloc(100_000) }));
  await run(client.producer().sendMany(records));
  await sim.runUntil(() => state().round === 2, intervalMs);
  const { clock } = cluster.client.runtime;
  const begunMs = clock.monotonicMs();
  const durationMs = async (): Promise<number> => {
    await sim.runUntil(() => state().endedRound >= 2, intervalMs);
    expect(state().failures).toBe(0);
    return clock.monotonicMs() - begunMs;
  };
  await sim.runFor(100);
  return { ...world, durationMs };
}

type World = Awaited<ReturnType<typeof duringRound>>;

test('a scheduled round spreads its uploads over a quarter of the interval', async () => {
  const { sim, bucket, durationMs } = await duringRound();
  for (let second = 0; second < 3; second++) {
    const before = bucket.objects.size;
    await sim.runFor(1_000);
    expect(bucket.objects.size - before).toBeOneOf([2, 3]);
  }
  expect((await durationMs()) / intervalMs).toBeCloseTo(0.25, 1);
});

test('backup.spread.max.ms=0 lets a scheduled round run at full speed', async () => {
  const { durationMs } = await duringRound({ 'backup.spread.max.ms': 0 });
  expect(await durationMs()).toBeLessThan(1_500);
});

test.each<[string, (world: World) => unknown]>([
  ['a requested point', ({ call }) => call('requestBackupPoint')],
  [
    'a deletion',
    ({ run, client }) =>
      run(
        client
          .admin()
          .deleteRecords([{ topic, partition: 0, beforeOffset: 50 }])
          .settled(),
      ),
  ],
  ['a disk that fills', ({ cluster }) => cluster.node('b1').disk.tree.setFreeBytes(50_000)],
])('%s hurries the round', async (_, urge) => {
  const world = await duringRound();
  await urge(world);
  expect(await world.durationMs()).toBeLessThan(3_500);
});

test('the cleaner hurries the round', async () => {
  const { run, client, durationMs } = await duringRound(
    { 'log.cleaner.backoff.ms': 100 },
    { 'segment.bytes': '1048576' },
  );
  const change = { resource: { type: 'topic', name: topic }, set: { 'cleanup.policy': 'compact' } } as const;
  await run(client.admin().incrementalAlterConfigs([change]).orThrow());
  expect(await durationMs()).toBeLessThan(3_500);
});

test('a round that has overrun its plan continues at full speed', async () => {
  const { sim, bucket, durationMs } = await duringRound();
  bucket.faults = { latencyMs: 8_000 };
  await sim.runFor(7_900);
  bucket.heal();
  expect(await durationMs()).toBeLessThan(10_000);
});
