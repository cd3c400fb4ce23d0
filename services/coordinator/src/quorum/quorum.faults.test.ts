import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../../../tests/harness/test-seeds.ts';
import { Workload } from './testing/workload.ts';

describe('Z4, Z6, Z7 during crashes, power losses, broken links and suspended processes', () => {
  for (const seed of testSeeds([1, 2, 3])) {
    test(`seed ${seed}`, async () => {
      const report = await new Workload(seed, seed % 3 === 0 ? 5 : 3).run(20_000);
      expect(report.acknowledged).toBeGreaterThan(50);
      expect(report.faults).toBeGreaterThan(10);
    });
  }

  for (const seed of testSeeds([1, 2, 707_023_091])) {
    test(`row 34: with membership changes, seed ${seed}`, async () => {
      // The faults can leave the cluster without a leader, and so without an attempt, for most of twenty seconds.
      const report = await new Workload(1_000 + seed, 3, true).run(40_000);
      expect(report.acknowledged).toBeGreaterThan(50);
      expect(report.changes).toBeGreaterThan(0);
    });
  }

  test('the same seed gives the same run', async () => {
    expect(await new Workload(99, 3).run(5_000)).toEqual(await new Workload(99, 3).run(5_000));
  });
});
