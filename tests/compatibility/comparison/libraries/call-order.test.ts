import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { expectedOf, orderCases, outcomeOf } from '../../../streams/call-order.ts';
import { countedIn, runCases } from '../../../streams/outlier-runs.ts';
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

const cases = Array.from({ length: 2 * size }, (_, i) => orderCases(1_000 * seed + i)).flat();

const libraryOf = ({ root }: Code) => import(pathToFileURL(`${root}/services/streams/src/index.ts`).href);

async function observe(code: Code): Promise<Observations> {
  const library = await libraryOf(code);
  const observed: Record<string, string> = {};
  for (const given of cases) {
    const isMerged = isDeepStrictEqual(await outcomeOf(given, library), expectedOf(given));
    observed[`${given.input}: ${JSON.stringify(given)}`] = isMerged ? 'as in a merge by time' : 'in another order';
  }
  return observed;
}

test.skipIf(!hasOracles)('calls and results of functions with state', { timeout: comparisonTimeoutMs }, async () => {
  const [after, pairs] = [await observe(current), [] as Pair[]];
  for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.6.0')))
    pairs.push({ version: code.version, before: await observe(code), after });
  expectListed('call-order', pairs);
  // The listed correction of 0.7.0 must not excuse a difference from 0.6.0.
  for (const key of Object.keys(after).filter((one) => !one.startsWith('outliers')))
    expect([pairs[0]?.before[key], after[key]], key).toEqual(Array(2).fill('as in a merge by time'));
});

test.skipIf(!hasOracles)('records behind a run of outliers', { timeout: comparisonTimeoutMs }, async () => {
  for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.7.0'))) {
    const [before, after] = [await libraryOf(code), await libraryOf(current)];
    for (const given of Array.from({ length: size }, (_, i) => runCases(1_000 * seed + i)).flat())
      expect(await countedIn(given, after), JSON.stringify(given)).toBe(await countedIn(given, before));
  }
});
