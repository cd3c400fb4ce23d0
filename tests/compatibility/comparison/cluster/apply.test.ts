import { test } from 'vitest';
import { isBefore, type Pair } from '../compare.ts';
import { comparisonTimeoutMs, current, expectListed, hasOracles, releasedCode, runProbe } from '../probe.ts';

test.skipIf(!hasOracles)('naru apply and naru export', { timeout: comparisonTimeoutMs }, async () => {
  const probe = new URL('apply.probe.ts', import.meta.url);
  const [after, pairs] = [await runProbe(probe, current, undefined), [] as Pair[]];
  for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.7.0')))
    pairs.push({ version: code.version, before: await runProbe(probe, code, undefined), after });
  expectListed('apply', pairs);
});
