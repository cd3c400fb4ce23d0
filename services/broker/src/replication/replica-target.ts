import type { PartitionImage } from '../metadata/metadata-image.ts';
import { includesMember, type Member, noLeader, type PartitionState } from '../metadata/partition-state.ts';
import type { Registrations } from './core/leader-state.ts';
import type { FollowedLeader } from './core/partition-state-machine.ts';

/** The role that this replica should have according to the metadata. */
export type Target =
  | {
      readonly kind: 'leader';
      readonly self: Member;
      readonly replicas: readonly number[];
      readonly state: PartitionState;
      readonly version: number;
    }
  | {
      readonly kind: 'follower';
      readonly followed: FollowedLeader;
      /** Whether the damaged log is no longer needed by any replica. */
      readonly mayRepair: boolean;
    }
  /** There is no leader, or this replica must not lead. */
  | { readonly kind: 'idle' }
  /** This replica is no longer visible in the metadata, or the broker is stopping. The log stays on disk. */
  | { readonly kind: 'closed' }
  /**
   * The committed assignment no longer includes this replica: the topic was deleted, or the partition was moved to
   * other brokers.
   */
  | { readonly kind: 'deleted' };

/** Returns undefined if the controller has not written a state for the partition yet. */
export function targetOf(
  image: PartitionImage | undefined,
  self: Member,
  registrations: Registrations,
): Target | undefined {
  if (image === undefined) return { kind: 'closed' };
  // The partition was reassigned: a committed assignment for this topic id does not include this broker (row 13).
  if (!image.replicas.includes(self.brokerId)) return { kind: 'deleted' };
  const { state, stateVersion: version, replicas } = image;
  if (state === undefined) return undefined;
  const { leader, leaderEpoch } = state;
  const isInSync = includesMember(state.isr, self);
  if (leader === noLeader) return { kind: 'idle' };
  if (leader !== self.brokerId) {
    return { kind: 'follower', followed: { leader, leaderEpoch }, mayRepair: mayRepair(state, self, registrations) };
  }
  // If the elected incarnation has restarted, it has lost its unsynced records. The controller will notice this and
  // hold a new election (row 10).
  return isInSync ? { kind: 'leader', self, replicas, state, version } : { kind: 'idle' };
}

/**
 * Whether this replica may discard its damaged log. There must be a live leader that has all records, that is, the
 * same incarnation that was elected, with an intact log. In addition, no incarnation of this broker may be in the ISR
 * or the ELR, because its next incarnation could otherwise be elected on the basis of its disk contents (R7):
 * 1. Broker 3, which is in the ISR, finds its log damaged and quarantines it. Its new log is empty and intact.
 * 2. Broker 3 is killed while it is catching up, and restarts with no sign of damage.
 * 3. All other brokers fail. Broker 3 has a log that looks intact, and is elected with an empty log (rows 57, 58).
 */
function mayRepair(
  { leader, isr, elr, recoverTo }: PartitionState,
  self: Member,
  registrations: Registrations,
): boolean {
  const elected = isr.find((member) => member.brokerId === leader);
  const isLeaderAlive = elected !== undefined && registrations.get(leader) === elected.brokerEpoch;
  const isNamed = [...isr, ...elr].some((member) => member.brokerId === self.brokerId);
  return isLeaderAlive && recoverTo === undefined && !isNamed;
}
