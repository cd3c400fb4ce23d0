import { expect, test } from 'vitest';
import { checkObject, objectStoreOf } from '../object-store/object-store.ts';
import { createSimulation } from './simulation.ts';

test('a lost or archived object is readable again after a write', async () => {
  const sim = createSimulation({ seed: 1 });
  const store = objectStoreOf(sim.addNode('node').runtime, 's3://bucket');
  const put = () => sim.complete(Promise.all(['a', 'b'].map((key) => store.put(key, Buffer.from('1')))));
  const check = () => sim.complete(Promise.all(['a', 'b'].map((key) => checkObject(store, key, 1))));
  await put();
  sim.bucket('s3://bucket').archive('a');
  sim.bucket('s3://bucket').lose('b');
  expect(await check()).toEqual(['archived', 'not-found']);
  expect(await sim.complete(Array.fromAsync(store.list('')))).toMatchObject([{ key: 'a', size: 1, isArchived: true }]);
  await put();
  expect(await check()).toEqual(['readable', 'readable']);
});
