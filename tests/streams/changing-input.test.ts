import { expect, test } from 'vitest';
import { testSeeds } from '../harness/test-seeds.ts';
import { type LifeCase, LifeRun, lifeCases } from './changing-input.ts';

const cases = testSeeds([0], 'NARU_ROUNDS').flatMap(lifeCases);

async function expectPlainCount(run: LifeRun): Promise<void> {
  await run.world.sim.runFor(10_000);
  expect(await run.results()).toEqual(run.expected);
  for (const { app } of run.instances) expect(app.health().reasons).toEqual([]);
}

function start(shape: LifeCase['shape']): Promise<LifeRun> {
  const given = { seed: 1, source: 'names', instances: 1, processingGuarantee: 'exactly_once_v2' } as const;
  return LifeRun.start({ ...given, shape, changes: [] });
}

test.each(cases)('every event is counted while the input changes: $shape, $source, seed $seed', async (given) => {
  const run = await LifeRun.start(given);
  for (const change of given.changes) await run.change(change);
  await expectPlainCount(run);
});

test.each([
  ['a repartition', 'in-0'],
  ['no repartition', 'in-0'],
  ['a table', 'rows'],
] as const)('with %s, the health names an open transaction in %s', async (shape, topic) => {
  const run = await start(shape);
  const end = await run.openTransaction(topic);
  await run.write(3_000);
  await run.world.sim.runFor(12_000);
  expect(run.instances[0]?.app.health().reasons).toEqual([expect.stringContaining(`open transaction in ${topic}-`)]);
  await end(true);
  await expectPlainCount(run);
});

test('a partition that always has an open transaction delays the others, but does not stop them', async () => {
  const run = await start('a table');
  let end = await run.openTransaction('rows');
  await run.write(2_000);
  for (let round = 0; round < 3; round++) {
    const next = await run.openTransaction('rows');
    await end(false);
    end = next;
    await run.world.sim.runFor(1_000);
  }
  await expectPlainCount(run);
});
