import { isFailed, isReported } from '../../metadata/impairments.ts';
import type { Member } from '../../metadata/partition-state.ts';
import { type ReplicaHealth, workingWith } from '../../metadata/replica-health.ts';

export interface Roles {
  readonly leader: Member;
  readonly isr: readonly Member[];
}

/**
 * Chooses a new leader if the current leader would be left alone or below `min.insync.replicas` and another leader
 * would not. `successors` have all committed records and are in order of preference.
 *
 * Leadership cannot cycle, because every handover increases the number of replicas that can work with the leader, and
 * that number depends only on the reports, not on the ISR.
 */
export function handOver(health: ReplicaHealth, current: Roles, successors: readonly Member[]): Roles | undefined {
  const working = workingWith(health, current.leader.brokerId, isFailed).length;
  if (working >= Math.max(health.minIsr, 2)) return undefined;
  const better = successors.filter(({ brokerId }) => {
    const certain = workingWith(health, brokerId, isReported).length;
    return certain > working && certain >= health.minIsr;
  });
  const [leader] = better.toSorted(
    (a, b) => connectedTo(health, b.brokerId).length - connectedTo(health, a.brokerId).length,
  );
  if (leader === undefined) return undefined;
  if (!current.isr.some(({ brokerId }) => brokerId === leader.brokerId)) return { leader, isr: [leader] };
  const choices = [connectedTo(health, leader.brokerId), workingWith(health, leader.brokerId, isFailed)];
  const isr = choices.map((ids) => among(current.isr, ids)).find(({ length }) => length >= health.minIsr);
  return { leader, isr: isr ?? current.isr };
}

/**
 * The ISR without the impaired followers, so that acknowledgements do not wait for them. The ISR is unchanged unless
 * enough members remain that have no suspected disk or link fault.
 */
export function withoutImpaired(health: ReplicaHealth, { leader, isr }: Roles): readonly Member[] {
  const remaining = among(isr, workingWith(health, leader.brokerId, isFailed));
  const certain = among(isr, workingWith(health, leader.brokerId, isReported));
  // If the last follower is about to report the leader as well, the next decision is a handover, which needs this ISR.
  const needed = Math.max(health.minIsr, Math.min(remaining.length, 2));
  return certain.length >= needed ? remaining : isr;
}

/**
 * Like `workingWith`, but without the replicas that the leader cannot reach. A broker observes only the links over
 * which it fetches, and most network faults affect both directions. After a one-way fault, the replica rejoins
 * immediately.
 */
function connectedTo(health: ReplicaHealth, leaderId: number): readonly number[] {
  const links = health.impairmentsOf(leaderId)?.links;
  return workingWith(health, leaderId, isFailed).filter((id) => !isReported(links?.get(id)));
}

function among(members: readonly Member[], brokerIds: readonly number[]): readonly Member[] {
  return members.filter(({ brokerId }) => brokerIds.includes(brokerId));
}
