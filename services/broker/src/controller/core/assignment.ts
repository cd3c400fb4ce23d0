import { groupBy, type Random } from '@naru/runtime';
import { RackUse, zoneOf } from './rack-use.ts';

/** A broker that can be assigned replicas. */
export interface AssignableBroker {
  readonly id: number;
  readonly rack: string | undefined;
}

export interface AssignmentRequest {
  readonly brokers: readonly AssignableBroker[];
  readonly partitions: number;
  readonly replicationFactor: number;
  /** The number of the first partition to assign; above 0 when partitions are added. */
  readonly firstPartition?: number;
  /** Assigns as if partition 0 had this leader, so that added partitions continue the pattern. Random if omitted. */
  readonly startBroker?: number | undefined;
}

export type Assignment =
  | { readonly ok: true; readonly replicas: readonly (readonly number[])[] }
  | { readonly ok: false; readonly registered: number };

/**
 * Spreads replicas as Kafka does (AdminUtils.assignReplicasToBrokers):
 * - Leaders are assigned round-robin over the ring of brokers, from a random start.
 * - The other replicas of a partition follow at a distance that grows by one with each round, so that the followers of
 *   one broker's partitions are spread over all other brokers.
 * - With racks, neighbours in the ring are in different racks, and a partition reuses a rack only after it has used
 *   every rack. Racks of the form `zone/host` are also spread over zones.
 *
 * Racks are considered only if every broker has one. Fails if there are fewer brokers than replicas.
 */
export function assignReplicas(request: AssignmentRequest, random: Random): Assignment {
  const { brokers, partitions, replicationFactor, firstPartition = 0 } = request;
  if (brokers.length < replicationFactor) return { ok: false, registered: brokers.length };
  const ring = ringOf(brokers);
  const start = startOf(ring, request.startBroker, random);
  let shift = request.startBroker === undefined ? random.nextInt(ring.length) : start;
  shift += Math.floor(firstPartition / ring.length);
  const replicas: (readonly number[])[] = [];
  for (let partition = firstPartition; partition < firstPartition + partitions; partition++) {
    if (partition > firstPartition && partition % ring.length === 0) shift += 1;
    replicas.push(replicasOf(ring, (partition + start) % ring.length, shift, replicationFactor));
  }
  return { ok: true, replicas };
}

function startOf(ring: readonly AssignableBroker[], startBroker: number | undefined, random: Random): number {
  if (startBroker === undefined) return random.nextInt(ring.length);
  return Math.max(
    0,
    ring.findIndex((broker) => broker.id === startBroker),
  );
}

/** Orders the brokers by id. With racks, the order alternates between zones, and between the racks within a zone. */
function ringOf(brokers: readonly AssignableBroker[]): readonly AssignableBroker[] {
  const sorted = [...brokers].sort((a, b) => a.id - b.id);
  if (sorted.some((broker) => broker.rack === undefined)) {
    return sorted.map((broker) => ({ id: broker.id, rack: undefined }));
  }
  const zones = byName(sorted, (broker) => zoneOf(broker.rack as string));
  return interleave(zones.map((members) => interleave(byName(members, (broker) => broker.rack as string))));
}

/** Groups the items by name, and sorts the groups by name. */
function byName<T>(items: readonly T[], nameOf: (item: T) => string): readonly (readonly T[])[] {
  return [...groupBy(items, nameOf).entries()].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, members]) => members);
}

function interleave<T>(groups: readonly (readonly T[])[]): readonly T[] {
  const longest = Math.max(0, ...groups.map((group) => group.length));
  return Array.from({ length: longest }, (_, turn) => groups.flatMap((group) => group.slice(turn, turn + 1))).flat();
}

/**
 * Selects the leader at `first`, then brokers in ring order from a distance of `shift`. Brokers in the least used racks
 * are preferred.
 */
function replicasOf(ring: readonly AssignableBroker[], first: number, shift: number, count: number): readonly number[] {
  const leader = ring[first] as AssignableBroker;
  const rest: AssignableBroker[] = [];
  for (let step = 0; step < ring.length - 1; step++) {
    const distance = 1 + ((shift + step) % (ring.length - 1));
    rest.push(ring[(first + distance) % ring.length] as AssignableBroker);
  }
  const chosen = [leader.id];
  const used = new RackUse([leader.rack]);
  while (chosen.length < count) {
    const next = rest.reduce((best, broker) => (used.compare(broker.rack, best.rack) < 0 ? broker : best));
    rest.splice(rest.indexOf(next), 1);
    chosen.push(next.id);
    used.add(next.rack);
  }
  return chosen;
}
