import { expect, test } from 'vitest';
import { type Situation, shortageOf } from './admission.ts';
import { isMetadata, type StateKind } from './sizes.ts';

/** All sizes are percentages of the budget. */
interface Case {
  readonly used?: number;
  readonly failover?: number;
  readonly latent?: number;
  readonly kind?: StateKind;
  readonly adds?: number;
  /** What the client already holds of that kind, and of partitions. */
  readonly holds?: number;
  readonly topics?: number;
  readonly largest?: number;
  readonly isTakenOver?: boolean;
  readonly neighbour?: number;
  readonly mayHold?: boolean;
  readonly coordinator?: number;
  readonly fullCoordinator?: string;
}

function refusingNode(given: Case): string | undefined {
  const { used = 10, failover = 0, kind = 'groups', adds = 0.01, holds = 0, topics = 0 } = given;
  const { largest = holds + topics, neighbour = 0, mayHold = true, coordinator = 0, isTakenOver = false } = given;
  const at = (percent: number) => ({ limitBytes: 100, share: percent / 100, roomBytes: 90 - percent });
  const brokers = [{ ...at(neighbour), name: 'broker 2', mayHold: () => mayHold }];
  const situation: Situation = {
    ...at(used + failover),
    freeBytes: 90 - used,
    latentBytes: given.latent ?? 0,
    owners: { largestBytes: largest, largestMetadataBytes: largest },
    neighbours: { failoverBytes: failover, brokers, fullCoordinator: given.fullCoordinator },
    coordinators: { fullest: { name: 'coordinator 1', share: coordinator / 100 } },
  };
  const metadataBytes = topics + (isMetadata(kind) ? holds : 0);
  const owner = { held: { partitions: topics, [kind]: holds }, bytes: holds + topics, metadataBytes };
  return shortageOf(situation, owner, { resource: '', bytes: { [kind]: adds }, isTakenOver }, [kind])?.node;
}

const here = 'this broker';

// Each row has a refused case, and the one change with which it is admitted.
test.each<[string, Case, string, Case]>([
  ['the largest client stops at 75 %', { used: 75, holds: 40 }, here, { used: 74 }],
  ['the request itself counts', { used: 60, adds: 16 }, here, { adds: 14 }],
  ['other large clients stop by 80 %', { used: 80, holds: 3, largest: 40 }, here, { used: 79 }],
  ['a client is large from a fifth of the room', { used: 80, holds: 2.1 }, here, { holds: 1.9 }],
  ['metadata has only the room below 85 %', { used: 80, holds: 1.1, kind: 'settings' }, here, { holds: 0.9 }],
  ['a client can use its own topics', { used: 80, holds: 1, topics: 60, kind: 'settings' }, here, { kind: 'groups' }],
  ['partitions stop at 85 %', { used: 85, kind: 'partitions' }, here, { used: 84.9 }],
  [
    'large clients leave room for records',
    { used: 70, latent: 15, kind: 'partitions', holds: 4 },
    here,
    { latent: 14 },
  ],
  ['others may use it up to 90 %', { used: 70, latent: 20, kind: 'partitions', holds: 2 }, here, { latent: 19 }],
  ['that room spares the minimum', { used: 70, latent: 30, kind: 'partitions', holds: 1 }, here, { holds: 0.2 }],
  ['that room stops only partitions', { used: 70, latent: 30, kind: 'partitions', holds: 4 }, here, { kind: 'groups' }],
  ['only the minimum remains from 87 %', { used: 87, holds: 0.05 }, here, { holds: 0.03 }],
  ['everything stops at 90 %', { used: 90 }, here, { used: 89 }],
  ['state can always shrink', { used: 95, holds: 40 }, here, { adds: -1 }],
  ['the reserve stops only large clients', { used: 50, failover: 45, holds: 1 }, here, { holds: 0.5 }],
  ['a failover may use the reserve up to 87 %', { used: 87, holds: 40, isTakenOver: true }, here, { used: 86 }],
  ['a neighbour refuses only what it may hold', { neighbour: 80, holds: 5 }, 'broker 2', { mayHold: false }],
  ['a full neighbour leaves the minimum', { neighbour: 100, holds: 1.3 }, 'broker 2', { holds: 1.2 }],
  ['a tight coordinator', { coordinator: 75, kind: 'settings', holds: 5 }, 'coordinator 1', { largest: 20 }],
  ['a full coordinator', { coordinator: 90, kind: 'settings' }, 'coordinator 1', { coordinator: 89 }],
  ['coordinators hold only metadata', { fullCoordinator: 'c', kind: 'settings', holds: 5 }, 'c', { kind: 'groups' }],
])('%s', (_, refused, node, change) => {
  expect([refusingNode(refused), refusingNode({ ...refused, ...change })]).toEqual([node, undefined]);
});
