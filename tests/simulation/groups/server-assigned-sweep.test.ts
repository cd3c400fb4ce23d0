import { describe, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { sweepGroups } from './group-sweep.ts';

const assignors = ['', 'uniform', 'range'] as const;

describe('server-assigned groups under faults (KIP-848)', () => {
  test.each(testSeeds([1]))(
    'every record is processed, no partition has two owners, and the group recovers (G1, G6), seed %i',
    (seed) =>
      sweepGroups(`server-assigned-${seed}`, (random) => ({
        groupProtocol: 'consumer',
        groupRemoteAssignor: assignors[random.nextInt(assignors.length)] as string,
      })),
  );
});
