// One program of each kind, for `npm test`. `applications.test.ts` runs programs until every rule is exercised.
import { expect, test } from 'vitest';
import { kindOf, kinds, loadSdk, runProgram } from './run.ts';

const programs = kinds.map((_, index) => ({ seed: index + 1, kind: kindOf(index + 1) }));

test.each(programs)('npm run sim:applications -- --seed $seed ($kind) breaks no rule', async ({ seed }) => {
  const { violations } = await runProgram(seed, await loadSdk());
  expect([...violations]).toEqual([]);
});
