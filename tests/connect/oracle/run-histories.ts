// Runs generated histories of tables. README.md describes the flags.
import { parseArgs } from 'node:util';
import { checkOutRelease } from '../../compatibility/release-code.ts';
import { releases } from '../../compatibility/releases.ts';
import { guardRun } from '../../harness/guardian/run.ts';
import { History } from './history.ts';
import { isFault, type Outcome, runHistories } from './history-run.ts';
import { startSite } from './sites.ts';

guardRun();

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    histories: { type: 'string', default: '1' },
    database: { type: 'string', default: '15' },
    release: { type: 'string' },
    without: { type: 'string', default: '' },
    verbose: { type: 'boolean', default: false },
  },
});

const historiesPerRun = 12;
const firstSeeds = values.seed.split(',').map(Number);
const length = Number(values.histories);
if (![...firstSeeds, length].every((one) => Number.isInteger(one) && one > 0))
  throw new Error('--seed and --histories must be positive integers');
const seeds = firstSeeds.flatMap((first) => Array.from({ length }, (_, i) => first + i));
const without = values.without.split(',');
const release = values.release && checkOutRelease(releases[values.release as keyof typeof releases]);
const outcomes: Outcome[] = [];

for (let i = 0; i < seeds.length; i += historiesPerRun) {
  await using site = await startSite(Number(values.database) || values.database);
  if (seeds.length === 1) console.log(new History(seeds[0] as number, site.catalog, without).steps.flat().join('\n'));
  const options = { release, without, patienceMs: 30_000, hasCrashes: !without.includes('crashes') };
  for (const outcome of await runHistories(site, seeds.slice(i, i + historiesPerRun), options)) {
    outcomes.push(outcome);
    if (isFault(outcome) || values.verbose) console.log(outcome.text);
  }
}
const counts = Array.from(
  Map.groupBy(outcomes, ({ kind }) => kind),
  ([kind, all]) => `${kind}: ${all.length}`,
);
console.log(`histories: ${seeds.length}, ${counts.join(', ')}`);
process.exitCode = outcomes.some(isFault) ? 1 : 0;
