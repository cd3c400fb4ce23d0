import { heapShares } from '@naru/runtime';

/** What a broker does from each level of its budget on. A level includes the actions of those before it. */
const levels = [
  { name: 'normal', share: Number.NEGATIVE_INFINITY, actions: [] },
  { name: 'spare', share: heapShares.spare, actions: ['shrink-caches', 'drop-expired-producers'] },
  { name: 'filling', share: heapShares.filling, actions: ['warn', 'tell-neighbours', 'roll-aborts'] },
  // Eviction begins before the refusals, so that new producers are not refused while idle ones could go.
  { name: 'evicting', share: heapShares.tight - 0.02, actions: ['evict-idle-producers'] },
  { name: 'tight', share: heapShares.tight, actions: ['refuse-large-clients', 'roll-large-segments', 'trim-replays'] },
  { name: 'full', share: heapShares.full, actions: ['postpone-loads', 'drop-replayed-producers'] },
] as const;

export type MemoryAction = (typeof levels)[number]['actions'][number];

export interface MemoryLevel {
  readonly name: (typeof levels)[number]['name'];
  readonly share: number;
  readonly actions: ReadonlySet<MemoryAction>;
}

const descending: readonly MemoryLevel[] = levels
  .map((level, i) => ({ ...level, actions: new Set(levels.slice(0, i + 1).flatMap(({ actions }) => actions)) }))
  .reverse();

/** The reserve for a failover does not count towards `full`, which would postpone the loads that it is kept for. */
export function levelAt(usedShare: number, reservedShare = 0): MemoryLevel {
  return descending.find(
    ({ name, share }) => usedShare + (name === 'full' ? 0 : reservedShare) >= share,
  ) as MemoryLevel;
}
