import { RebalanceRefusedError } from '../../errors.ts';
import { withDirectoryMoves } from './directory-balance.ts';
import { balanceLeaders } from './leader-balance.ts';
import {
  assign,
  type Broker,
  type ClusterSnapshot,
  crowding,
  hasRoom,
  leaderOf,
  lowest,
  misplacedReplicas,
  move,
  type Partition,
  type Placement,
  placementOf,
  Tally,
} from './placement.ts';
import { listed, nameOf, summarize } from './plan-summary.ts';
import type { RebalanceGoal, RebalancePlan } from './rebalance-results.ts';
import { balance } from './replica-balance.ts';

/** Returns the moves that achieve the goal, or throws `RebalanceRefusedError`. The function is pure. */
export function planRebalance(cluster: ClusterSnapshot, goal: RebalanceGoal): RebalancePlan {
  const topics = goal.kind === 'drain' || goal.topics === undefined ? undefined : new Set(goal.topics);
  const existing = new Set(cluster.partitions.map(({ topic }) => topic));
  const missing = [...(topics ?? [])].find((topic) => !existing.has(topic));
  if (missing !== undefined) refuse(`The topic ${missing} does not exist.`);
  const counted = cluster.partitions.filter(({ topic }) => goal.kind !== 'rebalance' || (topics?.has(topic) ?? true));
  const placement = placementOf({ ...cluster, partitions: counted }, goal.ignoreRacks ?? false);
  const targets = targetsOf(cluster, placement, goal);
  const misplacedBefore = placement.partitions.filter((each) => misplacedReplicas(each, targets).length > 0).length;
  const placer = new Placer(targets);
  if (goal.kind === 'rebalance') rebalance(placement, placer);
  else if (goal.kind === 'drain') drain(placement, placer, goal.brokers);
  else {
    const own = placement.partitions.filter(({ current }) => topics?.has(current.topic));
    for (const partition of own) resize(partition, placer, goal.replicationFactor, cluster);
  }
  const plan = summarize(placement, targets, goal, misplacedBefore);
  return goal.kind === 'rebalance' ? withDirectoryMoves(plan, cluster.directories ?? new Map(), topics) : plan;
}

function refuse(message: string): never {
  throw new RebalanceRefusedError(message);
}

/** The brokers that may receive replicas. */
function targetsOf({ drained }: ClusterSnapshot, { brokers }: Placement, goal: RebalanceGoal): readonly Broker[] {
  const included = goal.kind === 'rebalance' ? (goal.include ?? []) : [];
  const leaving = goal.kind === 'drain' ? goal.brokers : [];
  const ids = brokers.map(({ id }) => id);
  const unknown = [...included, ...leaving].find((id) => !ids.includes(id) && !drained.includes(id));
  if (unknown !== undefined) {
    refuse(`Broker ${unknown} is not running and has no replicas. The brokers are ${ids.join(', ')}.`);
  }
  const excluded = [...drained.filter((id) => !included.includes(id)), ...leaving];
  const targets = brokers.filter(({ id, isOnline }) => isOnline && !excluded.includes(id));
  if (targets.length === 0) refuse('No running broker would remain to hold replicas. Add a broker first.');
  return targets;
}

/** Chooses brokers for the replicas that have to be copied. It is called for the largest partitions first. */
class Placer {
  readonly targets: readonly Broker[];
  readonly #incomingBytes = new Tally([]);

  constructor(targets: readonly Broker[]) {
    this.targets = targets;
  }

  choose(partition: Partition, replaced?: Broker): Broker | undefined {
    const { sizeBytes, replicas } = partition;
    const free = this.targets.filter((broker) => !replicas.includes(broker));
    const chosen = lowest(free, (broker) => [
      crowding(partition, broker, replaced),
      Number(!hasRoom(broker, this.#incomingBytes.of(broker) + sizeBytes, sizeBytes)),
      sizeBytes === 0 ? 0 : broker.bytes,
      broker.partitions.size,
    ]);
    if (chosen !== undefined) this.#incomingBytes.add(chosen, sizeBytes);
    return chosen;
  }
}

function rebalance({ brokers, partitions }: Placement, placer: Placer): void {
  const offline = brokers.find(({ isOnline }) => !isOnline);
  if (offline !== undefined) {
    refuse(`Broker ${offline.id} is offline and has replicas. Start it, or drain it if it will not return.`);
  }
  const { targets } = placer;
  const drained = brokers.filter((broker) => !targets.includes(broker));
  for (const partition of partitions) {
    evacuate(partition, placer, drained);
    for (;;) {
      const from = lowest(misplacedReplicas(partition, targets), ({ bytes }) => [-bytes]);
      if (from === undefined) break;
      move(partition, from, placer.choose(partition, from) as Broker);
    }
  }
  balance(partitions, targets);
}

/** Only the replicas of the leaving brokers move, which is the least that a drain can copy. */
function drain({ brokers, partitions }: Placement, placer: Placer, ids: readonly number[]): void {
  const leaving = brokers.filter(({ id }) => ids.includes(id));
  const affected = partitions.filter(({ replicas }) => replicas.some((broker) => leaving.includes(broker)));
  for (const partition of affected) evacuate(partition, placer, leaving);
  balanceLeaders(affected, placer.targets, new Tally(partitions.map(leaderOf)));
}

function evacuate(partition: Partition, placer: Placer, leaving: readonly Broker[]): void {
  const before = partition.replicas;
  const staying = before.filter((broker) => !leaving.includes(broker));
  if (staying.length === before.length) return;
  const ids = leaving.map(({ id }) => id);
  const without = `Without ${listed('broker', ids)}, ${nameOf(partition.current)}`;
  assign(partition, staying);
  if (!grow(partition, placer, before.length)) {
    refuse(
      `${without} cannot keep its replication factor of ${before.length}, because too few brokers remain. ` +
        "Add a broker first, or lower the topic's replication factor (naru topics --alter --replication-factor).",
    );
  }
  for (const [key, unit] of spreads) {
    // The rack of an offline broker is unknown, and it protects nothing.
    const spread = (replicas: readonly Broker[]): number =>
      new Set(replicas.filter(({ isOnline }) => isOnline).map((broker) => broker[key])).size;
    if (spread(partition.replicas) >= spread(before)) continue;
    const racks = new Set(before.flatMap((broker) => (leaving.includes(broker) ? (broker.rack ?? []) : [])));
    refuse(
      `${without} would span ${spread(partition.replicas)} instead of ${spread(before)} ${unit}. ` +
        `Add a broker in ${racks.size > 0 ? listed('rack', [...racks]) : 'another rack'} first, ` +
        'or plan without racks (--disable-rack-aware).',
    );
  }
}

const spreads = [
  ['rackKey', 'racks'],
  ['zoneKey', 'zones'],
] as const;

/** Returns false if there are too few brokers. */
function grow(partition: Partition, placer: Placer, count: number): boolean {
  while (partition.replicas.length < count) {
    const added = placer.choose(partition);
    if (added === undefined) return false;
    assign(partition, [...partition.replicas, added]);
  }
  return true;
}

function resize(partition: Partition, placer: Placer, factor: number, cluster: ClusterSnapshot): void {
  const { topic, isr } = partition.current;
  const minIsr = cluster.minInsyncReplicas?.get(topic) ?? 1;
  if (factor < minIsr && factor < partition.replicas.length) {
    refuse(
      `A replication factor of ${factor} is below min.insync.replicas of ${topic}, which is ${minIsr}. ` +
        'Lower that setting first (naru configs --alter).',
    );
  }
  if (!grow(partition, placer, factor)) {
    refuse(
      `A replication factor of ${factor} needs ${factor} brokers, but only ${partition.replicas.length} can hold ` +
        `${topic}. Add brokers first, or choose a lower factor.`,
    );
  }
  while (partition.replicas.length > factor) {
    const removed = lowest(partition.replicas, (broker) => [
      Number(isr.includes(broker.id)),
      Number(placer.targets.includes(broker)),
      -crowding(partition, broker, broker),
      Number(broker === leaderOf(partition)),
      partition.sizeBytes === 0 ? 0 : -broker.bytes,
      -broker.partitions.size,
    ]);
    const remaining = partition.replicas.filter((broker) => broker !== removed);
    assign(partition, remaining);
  }
}
