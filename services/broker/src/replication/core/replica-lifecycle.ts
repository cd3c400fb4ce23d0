import type { LogStatus } from '../../metadata/log-status.ts';
import type { PartitionImage } from '../../metadata/metadata-image.ts';
import type { Member } from '../../metadata/partition-state.ts';
import {
  effectiveMinIsr,
  includesMember,
  minIsrFor,
  noLeader,
  type PartitionState,
} from '../../metadata/partition-state.ts';
import type { Registrations } from './leader-state.ts';
import type { FollowedLeader } from './partition-state-machine.ts';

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
   * The assignment no longer includes this replica. The removal gate decides whether its log is deleted.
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

/**
 * Whether the partition keeps a leader and `min.insync.replicas` without this broker's replica. A partition that needs
 * all of its replicas could then never be repaired, so in that case all other replicas being in sync is sufficient.
 */
export function canSpare({ state, replicas }: PartitionImage, otherCopiesCount: number, minInSync?: number): boolean {
  if (state === undefined || state.leader === noLeader) return false;
  return otherCopiesCount >= effectiveMinIsr(minIsrFor(minInSync, replicas.length), replicas.length - 1);
}

/**
 * A target, together with what it permits for a damaged log:
 * - `recover`: lead. The controller has elected the replica with knowledge of exactly this damage.
 * - `release`: follow. The log may be repaired, but it has fetched in the current leader epoch.
 * - `repair`: follow. The log may be repaired.
 */
export type Order = 'idle' | 'lead' | 'recover' | 'follow' | 'release' | 'repair' | 'closed' | 'deleted';

export interface ReplicaFacts {
  /** The epoch of the last role since the log was opened, or -1. */
  readonly roleEpoch: number;
  /** The latest epoch of the log. */
  readonly logEpoch: number;
  readonly damagedAt: number | undefined;
}

export function orderOf(target: Target, { roleEpoch, logEpoch, damagedAt }: ReplicaFacts): Order {
  if (target.kind === 'leader') {
    const { recoverTo, leaderEpoch } = target.state;
    return recoverTo !== undefined && recoverTo === damagedAt && logEpoch < leaderEpoch ? 'recover' : 'lead';
  }
  if (target.kind !== 'follower') return target.kind;
  if (!target.mayRepair) return 'follow';
  return roleEpoch >= target.followed.leaderEpoch ? 'release' : 'repair';
}

/**
 * `open`, `recover` and `repair` change the status of the log, and `await-predecessor`, `await-comparison`, `resign`
 * and `discard` end a condition. The next step then follows. After the other steps, the replica waits for a change.
 *
 * `end-epoch` ensures that a log is never shortened in a leader epoch in which it has fetched (row 57):
 * 1. Broker 3 has caught up, finds its log damaged, and replaces it with an empty log.
 * 2. The leader adds broker 3 to the ISR because of the position of the old log. That position, or the ISR change,
 *    can be in flight for any length of time. A new leader epoch invalidates both (R4, R5).
 * 3. The leader fails, and broker 3 is elected with an empty log.
 */
export type Step =
  | 'open'
  | 'wait'
  | 'lead'
  | 'follow'
  | 'recover'
  | 'end-epoch'
  | 'repair'
  | 'detach'
  | 'close'
  | 'remove'
  | 'keep-leading'
  | 'keep-following'
  | 'await-predecessor'
  | 'await-comparison'
  | 'resign'
  | 'discard'
  | 'renew-epoch';

/** The life of a replica. Even an idle replica opens its log, so that damage is reported before an election. */
export const steps: Readonly<Record<Order, Readonly<Record<LogStatus | 'unopened', Step>>>> = {
  idle: { unopened: 'open', intact: 'wait', uncertain: 'wait', lost: 'wait', offline: 'detach' },
  lead: { unopened: 'open', intact: 'lead', uncertain: 'wait', lost: 'wait', offline: 'detach' },
  recover: { unopened: 'open', intact: 'lead', uncertain: 'recover', lost: 'recover', offline: 'detach' },
  follow: { unopened: 'open', intact: 'follow', uncertain: 'wait', lost: 'wait', offline: 'detach' },
  release: { unopened: 'open', intact: 'follow', uncertain: 'end-epoch', lost: 'end-epoch', offline: 'detach' },
  repair: { unopened: 'open', intact: 'follow', uncertain: 'repair', lost: 'repair', offline: 'detach' },
  closed: { unopened: 'close', intact: 'close', uncertain: 'close', lost: 'close', offline: 'close' },
  deleted: { unopened: 'remove', intact: 'remove', uncertain: 'remove', lost: 'remove', offline: 'remove' },
};

/**
 * - `has-role`: the replica already has the role of its target.
 * - `predecessor`: the replica of an earlier topic with the same name, and so with the same directory, has not finished
 *   its steps. A late step would change or quarantine the new log (row 18).
 * - `comparison`: the end of the log is being compared with the other replicas after a restart. An election does not
 *   wait for other brokers, so a leader that is outvoted resigns instead.
 * - `truncation`: the log is being truncated. A new role would confirm records that are about to be removed (R10).
 * - `blocked`: the disk has refused deferred appends, which hold up transaction markers and the deletion of their
 *   segment. A leader discards them only between two epochs, because followers may have copied them, and one epoch must
 *   never have two different records at an offset (R5).
 */
export type Condition = 'has-role' | 'predecessor' | 'comparison' | 'truncation' | 'blocked';

/** The first condition that holds replaces the step. */
export const replacements: Readonly<Partial<Record<Step, Partial<Record<Condition, Step>>>>> = {
  open: { predecessor: 'await-predecessor' },
  wait: { blocked: 'discard' },
  lead: { 'has-role': 'keep-leading', truncation: 'resign', blocked: 'discard' },
  follow: { 'has-role': 'keep-following', comparison: 'await-comparison', truncation: 'resign' },
  'keep-leading': { blocked: 'renew-epoch' },
  'keep-following': { blocked: 'discard' },
  'await-comparison': { blocked: 'discard' },
};

/** Asks only for the conditions that matter to the step. */
export function stepUnder(step: Step, holds: (condition: Condition) => boolean): Step {
  const found = Object.entries(replacements[step] ?? {}).find(([condition]) => holds(condition as Condition));
  return found === undefined ? step : stepUnder(found[1], holds);
}
