import { describe, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { sessionTimeoutMs, sweepGroups } from './group-sweep.ts';

const strategies = ['range', 'cooperative-sticky', 'sticky'] as const;

describe('consumer groups under faults', () => {
  test.each(testSeeds([1, 2, 3]))(
    'every record is processed, no partition has two owners, and the group recovers (G1, G6), seed %i',
    (seed) =>
      sweepGroups(`groups-${seed}`, (random) => ({
        partitionAssignmentStrategy: strategies[random.nextInt(strategies.length)] as string,
        sessionTimeoutMs,
        heartbeatIntervalMs: 500,
      })),
  );
});
