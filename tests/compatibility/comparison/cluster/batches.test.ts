import { test } from 'vitest';
import { runOnNaru } from '../../../conformance/administration/clusters.ts';
import { scenarioOf } from '../../../conformance/batches/observe.ts';
import { recordedSeed } from '../../../conformance/batches/recording.ts';
import { compareReleases, comparisonTimeoutMs, hasOracles } from '../probe.ts';

test.skipIf(!hasOracles)('batches with wrong headers', { timeout: comparisonTimeoutMs }, () =>
  compareReleases('batches', async ({ root }) => {
    const outcomes = await runOnNaru(scenarioOf(recordedSeed), root);
    return Object.fromEntries(Object.entries(outcomes).map(([name, outcome]) => [name, JSON.stringify(outcome)]));
  }),
);
