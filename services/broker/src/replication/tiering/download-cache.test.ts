import { sleep } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { DownloadCache, failureMs } from './download-cache.ts';

const patienceMs = 3_000;

/** A cache with room for ten parts. */
function setUp() {
  const sim = createSimulation({ seed: 1 });
  const { runtime } = sim.addNode('broker');
  const cache = new DownloadCache({ runtime, signal: new AbortController().signal, bytesMax: 1_050_000, patienceMs });
  const store = { requests: 0, running: 0, mostRunning: 0, isDown: false };
  const download = async (): Promise<string[]> => {
    store.requests++;
    store.mostRunning = Math.max(store.mostRunning, ++store.running);
    await sleep(runtime.timers, 50);
    store.running--;
    if (store.isDown) throw new Error('down');
    return ['content'];
  };
  const part = (key: number) => ({ key: String(key), sizeBytes: 100_000 });
  const get = (...keys: number[]): Promise<unknown> =>
    sim.complete(Promise.all(keys.map((key) => cache.get(part(key), download))));
  return { sim, cache, store, get, part, download };
}

test('readers share downloads, whose memory is bounded', async () => {
  const { store, get } = setUp();
  await get(...Array.from({ length: 200 }, (_, i) => i % 100));
  expect(store).toMatchObject({ requests: 100, mostRunning: 10 });
  await get(99, 91);
  expect(store.requests).toBe(100);
  await get(80);
  expect(store.requests).toBe(101);
});

test('a download waits for the room of an unread entry, but not for a reader that has gone', async () => {
  const { sim, cache, store, part, download } = setUp();
  for (let key = 0; key < 12; key++) cache.load([part(key)], download);
  await sim.runFor(1_000);
  expect(store.requests).toBe(10);
  cache.release('5');
  await sim.runFor(10);
  expect(store.requests).toBe(11);
  await sim.runFor(patienceMs);
  expect(store.requests).toBe(12);
  for (let key = 0; key < 100; key++) cache.put(part(key), 'result');
  expect(cache.claimedBytes).toBeLessThan(2 * cache.bytesMax);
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
