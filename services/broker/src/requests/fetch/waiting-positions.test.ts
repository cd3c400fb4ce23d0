import type { broker } from '@naru/rpc';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { type Wait, WaitingPositions } from './waiting-positions.ts';

let positions: WaitingPositions;
/** Each function ends one wait. */
let pending: Set<() => void>;
let done: number[];

beforeEach(() => {
  [pending, done] = [new Set(), []];
  const add = (_topic: string, _partition: number, resume: () => void) => {
    pending.add(resume);
    return () => pending.delete(resume);
  };
  positions = new WaitingPositions({
    replicas: { leadership: { add } } as unknown as ReplicaManager,
    leaders: { confirm: () => new Promise((resolve) => pending.add(() => resolve(true))) },
  });
});

function start(wait: Wait, fetchOffset: number): broker.PartitionFetch {
  const requested = { topic: 'orders', partition: 0, fetchOffset } as broker.PartitionFetch;
  if (wait === 'election') positions.awaitElection(requested, () => done.push(fetchOffset));
  else positions.awaitConfirmation(requested, {} as Partition, () => done.push(fetchOffset));
  return requested;
}

async function endWaits(): Promise<void> {
  for (const end of pending) end();
  await Promise.resolve();
}

describe.each(['election', 'confirmation'] as const)('during the wait for the %s', (wait) => {
  test('a seek replaces the position', async () => {
    positions.remove(start(wait, 1));
    start(wait, 2);
    await endWaits();
    expect([done, positions.isEmpty]).toEqual([[2], true]);
  });

  test('a response or the end of the session removes the position', async () => {
    const requested = start(wait, 1);
    expect(positions.removeAll()).toEqual([requested]);
    await endWaits();
    expect([done, positions.isEmpty]).toEqual([[], true]);
  });
});
