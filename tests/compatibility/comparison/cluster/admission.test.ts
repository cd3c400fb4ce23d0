import fc from 'fast-check';
import { expect, test } from 'vitest';
import { isBefore, type Pair } from '../compare.ts';
import {
  comparisonTimeoutMs,
  current,
  expectListed,
  hasOracles,
  releasedCode,
  runProbe,
  seed,
  size,
} from '../probe.ts';
import type { Scene } from './admission.probe.ts';

const percent = (min: number, max: number) => fc.integer({ min: 10 * min, max: 10 * max }).map((n) => n / 1_000);
const rarely = <Value>(values: fc.Arbitrary<Value>, usual: Value) =>
  fc.oneof(values, { arbitrary: fc.constant(usual), weight: 4 });

const kinds = fc.constantFrom('producers', 'transactions', 'groups', 'partitions', 'settings');
const shares = fc.tuple(rarely(fc.constantFrom(-1, 0), 1), percent(100, 500)).map(([sign, n]) => sign / 10 ** n);
const requests = fc.record({
  principal: fc.constantFrom('a', 'b', 'c', 'd'),
  sizes: fc.array(fc.tuple(kinds, shares), { minLength: 1, maxLength: 2 }),
  isTakenOver: rarely(fc.boolean(), false),
});
const scenes: fc.Arbitrary<Scene> = fc.record({
  heapMiB: fc.constantFrom(64, 128, 400, 4_096),
  shares: fc.record({
    estimated: percent(40, 92),
    measured: percent(40, 92),
    resident: rarely(percent(60, 100), 0),
    failover: rarely(percent(0, 30), 0),
    neighbour: rarely(percent(60, 100), 0),
    coordinator: rarely(percent(60, 100), 0),
  }),
  fullCoordinator: rarely<string | undefined>(fc.constant('coordinator 2'), undefined),
  requests: fc.array(requests, { minLength: 40, maxLength: 40 }),
});

test.skipIf(!hasOracles)(
  'the budget admits what earlier releases admit',
  { timeout: comparisonTimeoutMs },
  async () => {
    const probe = new URL('admission.probe.ts', import.meta.url);
    const inputs = fc.sample(scenes, { seed, numRuns: 300 * size, unbiased: true });
    const after = await runProbe(probe, current, inputs);
    expect(new Set(Object.values(after)).size, 'an admission, and a refusal by each of four nodes').toBe(5);
    const pairs: Pair[] = [];
    for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.7.0')))
      pairs.push({ version: code.version, before: await runProbe(probe, code, inputs), after });
    expectListed('admission', pairs);
  },
);
