import type { ConsumerOptions } from '@naru/client';
import { describe, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { sessionTimeoutMs, sweepGroups } from './group-sweep.ts';

const classic = { sessionTimeoutMs, heartbeatIntervalMs: 500, rebalanceTimeoutMs: 10_000 };
const kinds: readonly ConsumerOptions<Buffer, Buffer>[] = [
  { ...classic, partitionAssignmentStrategy: ['cooperative-sticky'] },
  { ...classic, partitionAssignmentStrategy: ['cooperative-sticky'] },
  { groupProtocol: 'consumer', rebalanceTimeoutMs: 10_000 },
];
const eager: readonly ConsumerOptions<Buffer, Buffer>[] = kinds.map((kind) => {
  return 'groupProtocol' in kind ? kind : { ...classic, partitionAssignmentStrategy: ['range'] };
});

describe('a group whose members repeatedly change their protocol, under faults (KIP-848)', () => {
  test.each(testSeeds([1, 2, 3]))(
    'every record is processed, no partition has two owners, and the group recovers (G1, G6), seed %i',
    (seed) =>
      sweepGroups(`migration-${seed}`, (random) => {
        const own = random.nextInt(2) === 0 ? kinds : eager;
        return () => own[random.nextInt(own.length)] as ConsumerOptions<Buffer, Buffer>;
      }),
  );
});
