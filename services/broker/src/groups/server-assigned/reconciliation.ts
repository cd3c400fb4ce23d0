import { type CurrentAssignment, memberStates } from './group-state.ts';
import { difference, intersection, isDisjoint, noPartitions, type PartitionSet } from './partition-set.ts';

export interface Reconciliation {
  readonly current: CurrentAssignment;
  readonly target: PartitionSet;
  readonly targetEpoch: number;
  /** The partitions that the member reports as owned. Undefined if its request does not contain them. */
  readonly owned: PartitionSet | undefined;
  /** No other member holds the partition or still has to revoke it. */
  readonly isFree: (partition: string) => boolean;
}

/**
 * Computes a member's next step towards its target assignment (KIP-848). The member first revokes the partitions that
 * are not in the target. After it confirms the revocation, it moves to the target epoch and is assigned the free
 * partitions, and the remaining partitions follow as other members revoke them. A partition therefore never has two
 * owners, and retained partitions are never revoked. Returns `current` itself if nothing changes.
 *
 * ```
 * stable ──target without p──► unrevoked ──heartbeat without p──► stable
 *    └──target with p, owned by another member──► unreleased ──p is free──┘
 * ```
 */
export function reconcile(asked: Reconciliation): CurrentAssignment {
  const { current, owned, targetEpoch } = asked;
  switch (current.state) {
    case memberStates.stable:
      return current.epoch === targetEpoch ? current : next(asked);
    case memberStates.unrevoked:
      return owned === undefined || !isDisjoint(owned, current.pendingRevocation) ? current : next(asked);
    case memberStates.unreleased:
      return next(asked);
  }
}

function next({ current, target, targetEpoch, owned, isFree }: Reconciliation): CurrentAssignment {
  const kept = intersection(current.assigned, target);
  const revoked = difference(current.assigned, target);
  if (revoked.size > 0 && (owned === undefined || !isDisjoint(owned, revoked))) {
    return { ...current, state: memberStates.unrevoked, assigned: kept, pendingRevocation: revoked };
  }
  const wanted = [...difference(target, kept)];
  const free = wanted.filter(isFree);
  const state = free.length < wanted.length ? memberStates.unreleased : memberStates.stable;
  const isSame = free.length === 0 && revoked.size === 0 && current.epoch === targetEpoch && current.state === state;
  if (isSame) return current;
  return {
    epoch: targetEpoch,
    previousEpoch: current.epoch === targetEpoch ? current.previousEpoch : current.epoch,
    state,
    assigned: free.length === 0 ? kept : new Set([...kept, ...free]),
    pendingRevocation: noPartitions,
    heldSince: new Map([...current.heldSince].filter(([partition]) => kept.has(partition))),
  };
}
