import { describe, test } from 'vitest';
import { sweepGroups, sweepSeeds } from './group-sweep.ts';

const assignors = ['', 'uniform', 'range'] as const;

describe('server-assigned groups under faults (KIP-848)', () => {
  // GROUP_SEEDS=1000-1200 runs other seeds.
  test.each(sweepSeeds([1, 2, 3]))(
    'every record is processed, no partition has two owners, and the group recovers (G1, G6), seed %i',
    (seed) =>
      sweepGroups(`server-assigned-${seed}`, (random) => ({
        groupProtocol: 'consumer',
        groupRemoteAssignor: assignors[random.nextInt(assignors.length)] as string,
      })),
  );
});
