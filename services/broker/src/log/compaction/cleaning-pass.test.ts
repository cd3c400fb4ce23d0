import type { Workers } from '@naru/runtime';
import { expect, test, vi } from 'vitest';
import { compactConfig, keyedBatch } from '../testing/compacted-log.ts';
import { LogWorld } from '../testing/log-world.ts';

/** A closed segment of ten small batches with the same key, each of which decompresses to 2.2 MB. */
async function dirtyLog() {
  const world = new LogWorld(1, { ...compactConfig, 'segment.bytes': 2_000 });
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  const value = '0'.repeat(2_200_000);
  for (let i = 0; i < 10; i++) log.appendAsLeader(keyedBatch([{ key: 'k', value }], { compression: 'zstd' }), 0, 0);
  log.appendAsLeader(keyedBatch([{ key: 'next segment', value: '0'.repeat(1_800) }]), 0, 0);
  await world.complete(log.flush());
  return { world, log };
}

test('row 75: batches that decompress to much are divided among several tasks', async () => {
  const { world } = await dirtyLog();
  const tasks = vi.spyOn(world.node.runtime.workers as Workers, 'run');
  await world.complete(world.manager.compact());
  // Each batch is read twice: for the offset map, and to filter it.
  expect(tasks.mock.calls.length).toBeGreaterThanOrEqual(10);
});

test('a pass whose thread dies leaves the log unchanged, and the next round cleans it', async () => {
  const { world, log } = await dirtyLog();
  const { sizeBytes } = log;
  world.node.workers.deaths = 1;
  await world.complete(world.manager.compact());
  expect([log.state.kind, log.sizeBytes]).toEqual(['open', sizeBytes]);
  await world.complete(world.manager.compact());
  expect(log.sizeBytes).toBeLessThan(sizeBytes);
});
