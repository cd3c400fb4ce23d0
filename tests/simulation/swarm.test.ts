import { expect, test } from 'vitest';
import { drawParameters } from './swarm/parameters.ts';
import { runSeed } from './swarm/run.ts';
import { RunLog } from './swarm/run-log.ts';
import { isVacuous } from './sweep/summary.ts';
import { playInAnotherProcess } from './sweep/workers.ts';

test('a seed gives the same run in a new process as after another run and with a printed log', {
  timeout: 120_000,
}, async () => {
  const seed = 21;
  const parameters = drawParameters(seed);
  await runSeed({ ...parameters, faults: [], faultsMs: 500, lastingFault: undefined });
  const lines: string[] = [];
  const printed = await runSeed(parameters, new RunLog((line) => lines.push(line)));
  expect(printed.violation?.message, `npm run sim -- --transactions some --trace --seed ${seed}`).toBeUndefined();
  expect(isVacuous(printed)).toBe(false);
  expect(lines.length).toBeGreaterThan(50);
  expect(await playInAnotherProcess({ id: seed, transactions: 'some' })).toEqual(JSON.parse(JSON.stringify(printed)));
});
