import { assert } from '@naru/runtime';
import { assertStartAdvances, logStartOf } from './log-start.ts';
import { type EpochOffset, type EpochRange, noLeader, type PartitionState } from './partition-state.ts';

// Every state of a partition is the result of one of these changes. A change keeps each field that it does not name.

type Members = Pick<PartitionState, 'isr' | 'elr' | 'aside' | 'controllerEpoch'>;

/**
 * What is known about the log of a new leader:
 * - `running`: its process has been running since it was a member.
 * - `compared`: it is the most recent among enough restarted members.
 * - `uncompared`: it belongs to a member, and the wait for the other members has ended.
 * - `unclean`: it may lack acknowledged records.
 */
export type ElectionBasis = 'running' | 'compared' | 'uncompared' | 'unclean';

export function create(
  first: Members & Pick<PartitionState, 'leader' | 'leaderEpoch' | 'deletedBelow'>,
): PartitionState {
  return derive(first, { firstEpoch: first.leaderEpoch || undefined });
}

/** The state after a restore of the coordinators. Only the logs are known, so the epoch counts as unclean. */
export function adopt(
  first: Omit<Members, 'elr'> & Pick<PartitionState, 'leaderEpoch' | 'firstEpoch' | 'deletedBelow' | 'retainedFrom'>,
): PartitionState {
  return derive({ ...first, leader: noLeader, elr: [] }, { uncleanEpoch: first.leaderEpoch });
}

export function elect(
  before: PartitionState,
  roles: Members & Pick<PartitionState, 'leader' | 'recoverTo'>,
  basis: ElectionBasis,
): PartitionState {
  const leaderEpoch = before.leaderEpoch + 1;
  // Another election of an unconfirmed leader proves nothing about its log.
  const staysUnconfirmed = before.isUnconfirmed && before.isr.some(({ brokerId }) => brokerId === roles.leader);
  const byBasis: Record<ElectionBasis, Partial<PartitionState>> = {
    running: { isUnconfirmed: staysUnconfirmed || undefined },
    compared: { isUnconfirmed: true },
    uncompared: { isUnconfirmed: undefined, uncomparedEpoch: leaderEpoch, timelyBelow: undefined },
    unclean: {
      isUnconfirmed: true,
      uncleanEpoch: leaderEpoch,
      elr: [],
      abandonedEpochs: undefined,
      timelyBelow: undefined,
    },
  };
  return derive(before, { recoverTo: undefined, ...roles, leaderEpoch, ...byBasis[basis] });
}

export function goOffline(before: PartitionState, members: Members): PartitionState {
  const leaderEpoch = before.leaderEpoch + (before.leader === noLeader ? 0 : 1);
  return derive(before, { ...members, leader: noLeader, leaderEpoch, recoverTo: undefined });
}

/** The controller removes members while the leader stays. */
export function shrinkIsr(before: PartitionState, members: Members): PartitionState {
  return derive(before, members);
}

/**
 * A change by the leader. A leader has already recovered its damaged log, and an unconfirmed leader makes its first
 * change only after a follower has matched its log.
 */
export function changeIsr(before: PartitionState, members: Members, abandoned: EpochRange | undefined): PartitionState {
  const abandonedEpochs = abandoned ?? before.abandonedEpochs;
  return derive(before, { ...members, abandonedEpochs, recoverTo: undefined, isUnconfirmed: undefined });
}

/** The election allowed one damaged log to lead. It does not cover damage that is found later. */
export function endRecovery(before: PartitionState, controllerEpoch: number): PartitionState {
  return derive(before, { recoverTo: undefined, controllerEpoch });
}

/** Invalidates the positions of followers and the ISR changes in flight. */
export function nextEpoch(before: PartitionState): PartitionState {
  return derive(before, { leaderEpoch: before.leaderEpoch + 1 });
}

/** Deletes records for good, also from the object store. */
export function recordDeletion(before: PartitionState, offset: number | undefined): PartitionState {
  if (before.retainedFrom === undefined || offset === undefined) return derive(before, { deletedBelow: offset });
  // After a restore, the logs may start anywhere above this offset, so their start remains unrecorded.
  const deletedBelow = before.deletedBelow === undefined ? undefined : Math.max(before.deletedBelow, offset);
  return derive(before, { retainedFrom: offset, deletedBelow });
}

/** Like `recordDeletion`, and also binds later leaders. After a loss, the offset can be below the recorded start. */
export function recordLeaderDeletion(before: PartitionState, leaderDeletion: EpochOffset): PartitionState {
  const permitted = recordDeletion(before, Math.max(leaderDeletion.offset, logStartOf(before).retained));
  // The epochs of a corrupt log must not cover records that have yet to be written.
  const epoch = Math.min(leaderDeletion.epoch, before.leaderEpoch);
  return derive(permitted, { leaderDeletion: { ...leaderDeletion, epoch } });
}

/** An election that may lose records withdraws this, because other records then get their offsets. */
export function recordTimelyArrival(before: PartitionState, timelyBelow: number): PartitionState {
  return derive(before, { timelyBelow });
}

export function recordClockError(before: PartitionState, clockError: PartitionState['clockError']): PartitionState {
  return derive(before, { clockError });
}

/** Permits the removal of local records that the object store retains. */
export function recordOffload(
  before: PartitionState,
  deletedBelow: number,
  tieredEnd: PartitionState['tieredEnd'],
): PartitionState {
  return derive(before, { retainedFrom: logStartOf(before).retained, deletedBelow, tieredEnd });
}

/** Gives up the records that only the object store has. */
export function endTiering(before: PartitionState, deletedBelow: number): PartitionState {
  return derive(before, { retainedFrom: undefined, deletedBelow, tieredEnd: undefined });
}

/** Follows `elect` or `goOffline`, so that the removed replicas have no batch of the current epoch. */
export function removeReplicas(before: PartitionState, brokerIds: readonly number[]): PartitionState {
  const removed = new Map([...(before.removed ?? []), ...brokerIds.map((id) => [id, before.leaderEpoch] as const)]);
  return derive(before, { removed, elr: before.elr.filter(({ brokerId }) => !brokerIds.includes(brokerId)) });
}

function derive(before: PartitionState, changes: Partial<PartitionState>): PartitionState {
  const after = { ...before, ...changes };
  const isInSync = (id: number): boolean => after.isr.some(({ brokerId }) => brokerId === id);
  assert(after.leaderEpoch >= before.leaderEpoch, 'R5: leader epochs do not decrease');
  assert(after.leader === noLeader || isInSync(after.leader), 'R9: the leader is in the ISR');
  assert(!after.elr.some(({ brokerId }) => isInSync(brokerId)), 'R9: the ISR and the ELR are disjoint');
  assertStartAdvances(before, after);
  if (after.aside === undefined) return after;
  const aside = after.aside.filter(({ brokerId }) => !isInSync(brokerId));
  return { ...after, aside: aside.length > 0 ? aside : undefined };
}
