import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { LifeRun, lifeCases } from '../../../streams/changing-input.ts';
import { type Library, lookupCases, restartWithBacklog } from '../../../streams/table-lookups.ts';
import { isBefore, type Observations, type Pair } from '../compare.ts';
import {
  type Code,
  comparisonTimeoutMs,
  current,
  expectListed,
  hasOracles,
  releasedCode,
  seed,
  size,
} from '../probe.ts';

// Before 0.6.0, only one instance kept the order of a backlog.
const cases = Array.from({ length: size }, (_, i) => lookupCases(1_000 * seed + i))
  .flat()
  .map((one) => ({ ...one, instances: 1 }));

/** Runs the library of a release on a simulated cluster, and compares its results with a plain count. */
async function observe({ root }: Code): Promise<Observations> {
  const library: Library = await import(pathToFileURL(`${root}/services/streams/src/index.ts`).href);
  const observed: Record<string, string> = {};
  for (const given of cases) {
    const run = await restartWithBacklog(given, library);
    observed[`${given.clock}: ${given.join}, seed ${given.seed}`] = verdictOf(await run.results(), run.expected);
  }
  for (const given of lifeCases(seed)) {
    const run = await LifeRun.start({ ...given, instances: 1 }, library);
    for (const change of given.changes) await run.change(change);
    await run.world.sim.runFor(10_000);
    observed[`changing input: ${given.shape}, seed ${given.seed}`] = verdictOf(await run.results(), run.expected);
  }
  return observed;
}

function verdictOf(found: Record<string, number>, expected: Record<string, number>): string {
  const errors = Object.keys({ ...found, ...expected }).map((key) => (found[key] ?? 0) - (expected[key] ?? 0));
  if (errors.some((error) => error > 0)) return 'too many';
  return errors.some((error) => error < 0) ? 'too few' : 'all';
}

test.skipIf(!hasOracles)(
  'counted events after a lookup in a table, and while the input changes',
  { timeout: comparisonTimeoutMs },
  async () => {
    const after = await observe(current);
    expect(Object.entries(after).filter(([, verdict]) => verdict !== 'all')).toEqual([]);
    const pairs: Pair[] = [];
    for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.5.0')))
      pairs.push({ version: code.version, before: await observe(code), after });
    expectListed('table-lookups', pairs);
  },
);
