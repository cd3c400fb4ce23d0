import { describe, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { sessionTimeoutMs, sweepGroups } from './group-sweep.ts';

/**
 * Seeds in which a member was paused during a cooperative join (3), or was paused or cut off while it closed and its
 * partitions already had new owners (83, 102, 116, 124).
 */
const onceFailed = [3, 83, 102, 116, 124];
const strategies = ['range', 'cooperative-sticky', 'sticky'] as const;

describe('consumer groups under faults', () => {
  test.each(testSeeds(onceFailed))(
    'every record is processed, no partition has two owners, and the group recovers (G1, G6), seed %i',
    (seed) =>
      sweepGroups(`groups-${seed}`, (random) => ({
        partitionAssignmentStrategy: strategies[random.nextInt(strategies.length)] as string,
        sessionTimeoutMs,
        heartbeatIntervalMs: 500,
      })),
  );
});
