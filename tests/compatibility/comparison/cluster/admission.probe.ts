import { MemoryBudget } from '../../../../services/broker/src/memory/budget.ts';
import type { StateKind } from '../../../../services/broker/src/memory/sizes.ts';

/** Sizes are shares of the heap. */
export interface Scene {
  readonly heapMiB: number;
  readonly shares: Record<'estimated' | 'measured' | 'resident' | 'failover' | 'neighbour' | 'coordinator', number>;
  readonly fullCoordinator: string | undefined;
  readonly requests: readonly {
    readonly principal: string;
    readonly sizes: readonly (readonly [StateKind, number])[];
    readonly isTakenOver: boolean;
  }[];
}

function budgetOf({ heapMiB, shares, fullCoordinator }: Scene): MemoryBudget {
  const limitBytes = heapMiB * 1_048_576;
  const resident = { neededBytes: shares.resident * limitBytes, limitBytes } as MemoryBudget['resident'] & object;
  const heap = { limitBytes, liveBytes: shares.measured * limitBytes, resident, onCollected() {}, refresh() {} };
  const budget = new MemoryBudget(limitBytes, { monotonicMs: () => 0 }, heap);
  const roomBytes = (0.9 - shares.neighbour) * limitBytes;
  const brokers = [{ name: 'broker 2', share: shares.neighbour, limitBytes, roomBytes, mayHold: () => true }];
  budget.neighbours = { failoverBytes: shares.failover * limitBytes, brokers, fullCoordinator };
  budget.coordinators.update([{ name: 'coordinator 1', neededBytes: shares.coordinator * limitBytes, limitBytes }], 0);
  budget.count('members', () => shares.estimated * limitBytes);
  budget.reconcile();
  budget.update();
  return budget;
}

export default function observe(scenes: readonly Scene[]): Record<string, string> {
  const observed: Record<string, string> = {};
  for (const [i, scene] of scenes.entries()) {
    const budget = budgetOf(scene);
    for (const [j, { principal, sizes, isTakenOver }] of scene.requests.entries()) {
      const bytes = Object.fromEntries(sizes.map(([kind, share]) => [kind, Math.round(share * budget.limitBytes)]));
      const reason = budget.admit({ principal, host: '' }, { resource: '', bytes, isTakenOver });
      observed[`scene ${i}, request ${j}: ${JSON.stringify(bytes)}`] = reason?.split(' has no room')[0] ?? 'admitted';
    }
  }
  return observed;
}
