import { groupBy, type Random } from '@naru/runtime';
import { crowding, type PlacedBroker, zoneOf } from './crowding.ts';

export interface AssignmentRequest {
  readonly brokers: readonly PlacedBroker[];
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
 * - A partition reuses a host only after it has used every host.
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

function startOf(ring: readonly PlacedBroker[], startBroker: number | undefined, random: Random): number {
  if (startBroker === undefined) return random.nextInt(ring.length);
  return Math.max(
    0,
    ring.findIndex((broker) => broker.id === startBroker),
  );
}

/** Orders the brokers by id. The order alternates between zones, the racks of a zone, and the hosts of a rack. */
function ringOf(brokers: readonly PlacedBroker[]): readonly PlacedBroker[] {
  const sorted = [...brokers].sort((a, b) => a.id - b.id);
  if (sorted.some((broker) => broker.rack === undefined)) {
    return alternateHosts(sorted.map((broker) => ({ ...broker, rack: undefined })));
  }
  const zones = byName(sorted, (broker) => zoneOf(broker.rack as string));
  return interleave(zones.map((zone) => interleave(byName(zone, ({ rack }) => rack as string).map(alternateHosts))));
}

function alternateHosts(brokers: readonly PlacedBroker[]): readonly PlacedBroker[] {
  return interleave([...groupBy(brokers, ({ hostId }) => hostId).values()]);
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
 * Selects the leader at `first`, then brokers in ring order from a distance of `shift`. Brokers on the least used hosts
 * and racks are preferred.
 */
function replicasOf(ring: readonly PlacedBroker[], first: number, shift: number, count: number): readonly number[] {
  const leader = ring[first] as PlacedBroker;
  const rest: PlacedBroker[] = [];
  for (let step = 0; step < ring.length - 1; step++) {
    const distance = 1 + ((shift + step) % (ring.length - 1));
    rest.push(ring[(first + distance) % ring.length] as PlacedBroker);
  }
  const chosen = [leader];
  while (chosen.length < count) {
    const costs = rest.map((broker) => crowding(broker, chosen));
    chosen.push(...rest.splice(costs.indexOf(Math.min(...costs)), 1));
  }
  return chosen.map(({ id }) => id);
}
