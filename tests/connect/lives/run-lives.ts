// Runs generated lives of databases. README.md describes the flags.
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { guardRun } from '../../harness/guardian/run.ts';
import { run } from '../../harness/processes.ts';
import { cohortOf } from './cohort.ts';
import type { Outcome } from './database.ts';

guardRun();

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    lives: { type: 'string', default: '1' },
    parallel: { type: 'string', default: '2' },
    without: { type: 'string', default: '' },
  },
});

const [first, length, parallel] = [Number(values.seed), Number(values.lives), Number(values.parallel)];
if (![first, length, parallel].every((one) => Number.isInteger(one) && one > 0))
  throw new Error('--seed, --lives and --parallel must be positive integers');
const cohorts = Map.groupBy(
  Array.from({ length }, (_, i) => first + i),
  cohortOf,
).values();
const results: Outcome[] = [];

async function runCohorts(): Promise<void> {
  for (const seeds of cohorts) {
    const argv = [join(import.meta.dirname, 'cohort-process.ts'), seeds.join(), values.without];
    const { status, stdout, stderr } = await run(process.execPath, argv, { timeoutMs: 1_800_000 });
    if (status !== 0) console.log(`the site has failed: ${stderr}`);
    const outcomes: Outcome[] = status === 0 ? JSON.parse(stdout) : [];
    results.push(...outcomes);
    for (const { seeds: failed, features, failure } of outcomes)
      if (failure) console.log(`seeds ${failed} (${features.join(' ')}): ${failure.kind}, ${failure.message}\n`);
    console.log(`seeds ${seeds[0]} to ${seeds.at(-1)} ended after ${Math.round(process.uptime())} s`);
  }
}

await Promise.all(Array.from({ length: parallel }, runCohorts));
const livesWith = (kind: string): number =>
  results.flatMap(({ seeds, failure }) => ((failure?.kind ?? 'equal') === kind ? seeds : [])).length;
const counts = ['equal', 'silent', 'unrepaired', 'error'].map((kind) => `${kind}: ${livesWith(kind)}`);
console.log(`lives: ${length}, ${counts.join(', ')}`);
console.log(`migrations: ${results.flatMap(({ migrations }) => migrations).length}`);
console.log(`reports that the operator followed: ${results.flatMap(({ repairs }) => repairs).length}`);
process.exitCode = livesWith('equal') === length ? 0 : 1;
