import type { TopicPartition } from '../../topic-partition.ts';
import type { LogDirDescription } from '../log-results.ts';

/** The planner's input. */
export interface ClusterSnapshot {
  /** The live brokers. */
  readonly brokers: readonly BrokerSnapshot[];
  readonly partitions: readonly PartitionSnapshot[];
  /** By broker id. */
  readonly directories?: ReadonlyMap<number, readonly LogDirDescription[]>;
  readonly drained: readonly number[];
  /** `min.insync.replicas` of the topics whose replication factor changes. */
  readonly minInsyncReplicas?: ReadonlyMap<string, number>;
}

export interface BrokerSnapshot {
  readonly id: number;
  readonly hostId?: string | undefined;
  readonly rack: string | undefined;
  /** The log directories that receive new replicas; undefined if their sizes are unknown. */
  readonly disks: readonly { readonly totalBytes: number; readonly usableBytes: number }[] | undefined;
}

export interface PartitionSnapshot extends TopicPartition {
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly leader: number | undefined;
  readonly sizeBytes: number;
}

/** A broker in a plan that is being made. */
export interface Broker extends BrokerSnapshot {
  readonly isOnline: boolean;
  /** Equal for the brokers of one host, unless all brokers share it. */
  readonly hostKey: number;
  /** Equal for the brokers of one rack. A broker without a rack shares it with no other. */
  readonly rackKey: number;
  /** As on the controller, the zone of the rack `zone-a/host-7` is `zone-a`. */
  readonly zoneKey: number;
  readonly partitions: Set<Partition>;
  bytes: number;
}

/** A partition in a plan that is being made. Only `assign` changes it. */
export interface Partition {
  readonly current: PartitionSnapshot;
  readonly sizeBytes: number;
  /** Its position when all partitions are sorted by descending size. */
  readonly rank: number;
  /** The first replica is the leader. */
  replicas: readonly Broker[];
}

export interface Placement {
  /** Sorted by id, including offline brokers that have replicas. */
  readonly brokers: readonly Broker[];
  /** Sorted by rank. */
  readonly partitions: readonly Partition[];
}

export function placementOf(snapshot: ClusterSnapshot, ignoreRacks: boolean): Placement {
  const keys = new Map<string | number, number>();
  const keyOf = (name: string | number): number => keys.get(name) ?? keys.set(name, keys.size).size - 1;
  const brokers = new Map<number, Broker>();
  const hasHosts = new Set(snapshot.brokers.map(({ hostId }) => hostId)).size > 1;
  const add = ({ id, hostId, rack, disks }: BrokerSnapshot, isOnline: boolean): Broker => {
    const place = ignoreRacks ? undefined : rack;
    const [rackKey, zoneKey] = [keyOf(place ?? id), keyOf(place?.split('/')[0] ?? id)];
    const hostKey = keyOf((hasHosts ? hostId : undefined) ?? id);
    const broker = { id, rack, disks, isOnline, hostKey, rackKey, zoneKey, partitions: new Set<Partition>(), bytes: 0 };
    brokers.set(id, broker);
    return broker;
  };
  for (const broker of snapshot.brokers) add(broker, true);
  const brokerOf = (id: number): Broker => brokers.get(id) ?? add({ id, rack: undefined, disks: undefined }, false);
  const sorted = [...snapshot.partitions].sort((a, b) => b.sizeBytes - a.sizeBytes);
  const partitions = sorted.map((current, rank) => {
    const partition: Partition = { current, sizeBytes: current.sizeBytes, rank, replicas: [] };
    assign(partition, current.replicas.map(brokerOf));
    return partition;
  });
  return { brokers: [...brokers.values()].sort((a, b) => a.id - b.id), partitions };
}

export function assign(partition: Partition, replicas: readonly Broker[]): void {
  for (const broker of partition.replicas) {
    if (replicas.includes(broker)) continue;
    broker.partitions.delete(partition);
    broker.bytes -= partition.sizeBytes;
  }
  for (const broker of replicas) {
    if (partition.replicas.includes(broker)) continue;
    broker.partitions.add(partition);
    broker.bytes += partition.sizeBytes;
  }
  partition.replicas = replicas;
}

export function move(partition: Partition, from: Broker, to: Broker): void {
  const replicas = partition.replicas.map((broker) => (broker === from ? to : broker));
  assign(partition, replicas);
}

/** How many replicas other than `except` share the host of `broker`, and with lower weights its rack and zone. */
export function crowding({ replicas }: Partition, broker: Broker, except?: Broker): number {
  let sum = 0;
  for (const other of replicas) {
    if (other === except) continue;
    if (other.hostKey === broker.hostKey) sum += 1_000_000;
    if (other.zoneKey === broker.zoneKey) sum += other.rackKey === broker.rackKey ? 1_001 : 1;
  }
  return sum;
}

/** A replica never moves to a place where the failure of one host or rack would affect more replicas. */
export function mayMove(partition: Partition, from: Broker, to: Broker): boolean {
  return !partition.replicas.includes(to) && crowding(partition, to, from) <= crowding(partition, from, from);
}

/** The replicas for which one of `targets` is on a less used host or rack. */
export function misplacedReplicas(partition: Partition, targets: readonly Broker[]): Broker[] {
  return partition.replicas.filter((from) => {
    const now = crowding(partition, from, from);
    return now > 0 && targets.some((to) => !partition.replicas.includes(to) && crowding(partition, to, from) < now);
  });
}

/**
 * Whether a broker can receive `bytes` in replicas of at most `largestBytes`. A tenth of each disk stays free, or half
 * of the free space if that is less. Departing replicas do not count, because they may leave last.
 */
export function hasRoom({ disks }: Broker, bytes: number, largestBytes: number): boolean {
  if (disks === undefined) return true;
  const rooms = disks.map(roomOf);
  return bytes <= sumOf(rooms, (room) => room) && rooms.some((room) => room > largestBytes);
}

export function roomOf({ totalBytes, usableBytes }: { totalBytes: number; usableBytes: number }): number {
  return usableBytes - Math.min(totalBytes / 10, usableBytes / 2);
}

export function sumOf<Item>(items: Iterable<Item>, numberOf: (item: Item) => number): number {
  let sum = 0;
  for (const item of items) sum += numberOf(item);
  return sum;
}

/** The first item with the lowest key. */
export function lowest<Item>(items: readonly Item[], keyOf: (item: Item) => readonly number[]): Item | undefined {
  let best: { readonly item: Item; readonly key: readonly number[] } | undefined;
  for (const item of items) {
    const key = keyOf(item);
    if (best === undefined || isLower(key, best.key)) best = { item, key };
  }
  return best?.item;
}

/** Compares by the first element that differs. */
export function isLower(a: readonly number[], b: readonly number[]): boolean {
  const index = a.findIndex((value, i) => value !== b[i]);
  return index >= 0 && (a[index] as number) < (b[index] as number);
}

/** Counts replicas or leaders by broker. */
export class Tally {
  readonly #counts = new Map<Broker, number>();

  constructor(brokers: Iterable<Broker>) {
    for (const broker of brokers) this.add(broker, 1);
  }

  readonly of = (broker: Broker): number => this.#counts.get(broker) ?? 0;

  add(broker: Broker, count: number): void {
    this.#counts.set(broker, this.of(broker) + count);
  }

  shift(from: Broker, to: Broker): void {
    this.add(from, -1);
    this.add(to, 1);
  }
}

export function leaderOf({ replicas }: Partition): Broker {
  return replicas[0] as Broker;
}
