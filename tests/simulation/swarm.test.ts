import { describe, expect, test } from 'vitest';
import { drawParameters } from './swarm/parameters.ts';
import { type RunReport, runSeed } from './swarm/run.ts';
import { RunLog } from './swarm/run-log.ts';
import { isVacuous } from './sweep/summary.ts';
import { playInAnotherProcess } from './sweep/workers.ts';

function expectPassed(report: RunReport): void {
  expect(report.violation?.message, `npm run sim -- --transactions some --trace --seed ${report.seed}`).toBeUndefined();
  expect(isVacuous(report)).toBe(false);
}

describe('whole simulated clusters', { timeout: 120_000 }, () => {
  test('the same seed gives the same run, event for event, in another process and with a printed log', async () => {
    const seed = 21;
    const lines: string[] = [];
    const printed = await runSeed(drawParameters(seed), new RunLog((line) => lines.push(line)));
    expectPassed(printed);
    expect(await runSeed(drawParameters(seed))).toEqual(printed);
    expect(await playInAnotherProcess({ id: seed, transactions: 'some' })).toEqual(JSON.parse(JSON.stringify(printed)));
    expect(lines.length).toBeGreaterThan(50);
  });

  test.each([3, 60_006])('seed %i violates no invariant', async (seed) => {
    expectPassed(await runSeed(drawParameters(seed)));
  });
});
