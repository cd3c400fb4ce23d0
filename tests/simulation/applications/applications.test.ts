import { serdes } from '@naru/client';
import { expect, test } from 'vitest';
import { keysBySerde } from './model/inputs.ts';
import { loadSdk, runProgram } from './run.ts';
import { surfaceOf } from './surface.ts';

const sampleSize = 30;
const sampleSizeMax = 1_000;

test('careless applications use every method and option of the SDK, which keeps its promises', async () => {
  const sdk = await loadSdk();
  const ofStreams = ['write', 'close', 'abort'].map((name) => `StreamWriter.${name}`);
  let unused = new Set([...surfaceOf(['Client', 'Producer', 'Transaction', 'Consumer', 'Worker']), ...ofStreams]);
  expect([...unused]).toEqual(
    expect.arrayContaining(['Consumer.run(attempts)', 'Producer.flush(signal)', 'Worker.asyncDispose']),
  );
  // A change of the SDK changes the programs, so the sample grows until it is complete.
  for (let seed = 1; seed <= (unused.size === 0 ? sampleSize : sampleSizeMax); seed++) {
    const { violations, used } = await runProgram(seed, sdk);
    expect([...violations], `npm run sim:applications -- --seed ${seed}`).toEqual([]);
    unused = unused.difference(used);
  }
  expect([...unused], 'add a case to tests/simulation/applications/programs').toEqual([]);
}, 300_000);

test('keys have the type of every deserializer', () => {
  expect(Object.keys(keysBySerde).sort()).toEqual(Object.keys(serdes).sort());
});
