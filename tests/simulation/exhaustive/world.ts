import type { Member, PartitionState } from '../../../services/broker/src/metadata/partition-state.ts';
import type { EpochEnd } from '../../../services/broker/src/replication/core/log-reconciliation.ts';

/** A record is its leader epoch, because an epoch writes each offset once. The index is the offset. */
export interface Log {
  readonly epochs: readonly number[];
  readonly start: number;
}

export interface Replica extends Log {
  readonly isUp: boolean;
  readonly highWatermark: number;
  /** The offset that the current leader knows this incarnation to have, or -1. */
  readonly reported: number;
}

/** One partition with three replicas and `min.insync.replicas=2`. Broker ids are indexes of `replicas`. */
export interface World {
  readonly replicas: readonly Replica[];
  readonly state: PartitionState;
  /** The records below the highest high watermark so far. */
  readonly committed: readonly number[];
  /** The records below this offset have exceeded their retention. */
  readonly expired: number;
  /** The one fault of a run: a copy that will replace a log, or a wrong clock. `spent` permits no further fault. */
  readonly fault: { readonly id: number; readonly copy?: Log; readonly hasLostStart?: boolean } | 'spent' | undefined;
  readonly recordsLeft: number;
  readonly crashesLeft: number;
}

export const ids = [0, 1, 2];
/** A restart gives a broker's earlier memberships the broker epoch 1, so equal situations are equal worlds. */
export const currentEpoch = 2;

export function memberOf(brokerId: number): Member {
  return { brokerId, brokerEpoch: currentEpoch };
}

export function replicaOf({ replicas }: World, id: number): Replica {
  return replicas[id] as Replica;
}

export function withReplica(world: World, id: number, change: Partial<Replica>): World {
  return { ...world, replicas: world.replicas.with(id, { ...replicaOf(world, id), ...change }) };
}

export function epochAt({ epochs, start }: Log, offset: number): number {
  return offset < start ? -1 : (epochs[offset] ?? -1);
}

/** The lookup of KIP-279. A leader's own epoch counts even without records. */
export function endOf({ epochs }: Log, epoch: number): EpochEnd {
  const endOffset = epochs.findLastIndex((each) => each <= epoch) + 1;
  return { epoch: epochs[endOffset - 1] ?? epoch, endOffset };
}

export function keyOf({ replicas, state, committed, expired, fault, recordsLeft, crashesLeft }: World): string {
  const members = (some: readonly Member[]): string =>
    some
      .map((m) => `${m.brokerId}${m.brokerEpoch}`)
      .sort()
      .join('');
  return [
    ...replicas.map((r) => `${r.epochs.join('')}${r.isUp ? '+' : '-'}${r.start}${r.highWatermark}${r.reported}`),
    [
      state.leader,
      state.leaderEpoch,
      members(state.isr),
      members(state.elr),
      state.isUnconfirmed,
      state.uncleanEpoch,
      state.uncomparedEpoch,
      state.abandonedEpochs,
      state.deletedBelow,
    ],
    typeof fault === 'object' ? [fault.id, fault.hasLostStart, fault.copy?.start, fault.copy?.epochs] : fault,
    `${committed.join('')} ${expired}${recordsLeft}${crashesLeft}`,
  ].join('|');
}

/** The property that a world violates, if any. */
export function violationOf(world: World): string | undefined {
  const { state, committed, expired, replicas, fault } = world;
  const sound = replicas.filter((_, id) => !(typeof fault === 'object' && fault.hasLostStart && fault.id === id));
  if (sound.some(({ start }) => start > expired)) return 'a record was deleted before it had expired';
  const leader = replicas[state.leader];
  const lost = committed.findIndex((epoch, offset) => leader && offset >= expired && leader.epochs[offset] !== epoch);
  return lost < 0 ? undefined : `the leader, broker ${state.leader}, lacks the committed record at offset ${lost}`;
}
