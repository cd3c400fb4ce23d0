import { test } from 'vitest';
import { cronCases } from '../../../harness/schedules/cron-model.ts';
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

test.skipIf(!hasOracles)('cron rules keep the times that were right', { timeout: comparisonTimeoutMs }, async () => {
  const [probe, cases] = [new URL('cron.probe.ts', import.meta.url), cronCases(seed, 25 * size)];
  const after = await runProbe(probe, current, cases);
  const pairs: Pair[] = [];
  for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.6.0')))
    pairs.push({ version: code.version, before: await runProbe(probe, code, cases), after });
  expectListed('cron', pairs);
});
