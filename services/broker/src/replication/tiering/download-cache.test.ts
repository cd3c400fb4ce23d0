import { sleep } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { DownloadCache, failureMs } from './download-cache.ts';

const mebibyte = 1_048_576;

function setUp(bytesPerSecond = Number.MAX_SAFE_INTEGER) {
  const sim = createSimulation({ seed: 1 });
  const { runtime } = sim.addNode('broker');
  const cache = new DownloadCache(runtime, () => bytesPerSecond);
  const store = { requests: 0, running: 0, mostRunning: 0, isDown: false };
  const download = async (): Promise<void> => {
    store.requests++;
    store.mostRunning = Math.max(store.mostRunning, ++store.running);
    await sleep(runtime.timers, 50);
    store.running--;
    if (store.isDown) throw new Error('down');
  };
  const get = (...keys: number[]): Promise<unknown> =>
    sim.complete(Promise.all(keys.map((key) => cache.get(String(key), mebibyte, download))));
  return { sim, store, get };
}

test('readers share downloads, whose number and memory are bounded', async () => {
  const { store, get } = setUp();
  await get(...Array.from({ length: 200 }, (_, i) => i % 100));
  expect(store).toMatchObject({ requests: 100, mostRunning: 24 });
  await get(99, 80);
  expect(store.requests).toBe(100);
  await get(60);
  expect(store.requests).toBe(101);
});

test('a failed download is repeated only after a pause', async () => {
  const { sim, store, get } = setUp();
  store.isDown = true;
  await expect(get(1)).rejects.toThrow('down');
  store.isDown = false;
  await expect(get(1)).rejects.toThrow('down');
  await sim.runFor(failureMs + 1);
  await get(1);
  expect(store.requests).toBe(2);
});

test('downloads keep to the rate limit', async () => {
  const { sim, get } = setUp(mebibyte);
  await get(1, 2, 3, 4);
  expect(Math.floor(sim.nowMs / 1_000)).toBe(3);
});
