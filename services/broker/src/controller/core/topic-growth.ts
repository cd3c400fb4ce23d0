import type { WriteOperation } from '@naru/coordinator-client';
import type { TopicImage } from '../../metadata/metadata-image.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import { crowding, type PlacedBroker, placedBrokers } from './crowding.ts';
import type { ClusterView } from './leader-election.ts';
import type { ControllerGuard } from './planner.ts';
import { mayGrow, type PartitionMove, partitionsPerMultiMax, planMoves } from './reassignment.ts';

/**
 * Adds missing replicas to an internal topic, or to a topic without a stated replication factor, that was created
 * before all brokers had joined. As brokers join, a reassignment adds the remaining replicas. This stops permanently
 * once an operator has assigned replicas. Call it again after each write.
 *
 * A broker first receives a replica of one partition, and receives the others only after it has joined that partition's
 * ISR, so that a broker that cannot reach the leaders leaves only one reassignment unfinished.
 */
export function planGrowth(
  view: ClusterView,
  topic: TopicImage,
  replicationFactor: number,
  guard: ControllerGuard,
): readonly (readonly WriteOperation[])[] {
  const { moves: rebalanced, drained = [] } = view.image.rebalance ?? {};
  if (topic.markedForDeletion || !mayGrow(topic) || rebalanced?.has(topic.id)) return [];
  const brokers = placedBrokers(view.image).filter(
    ({ id }) => !view.image.brokers.get(id)?.stopping && !drained.includes(id),
  );
  const possible = Math.min(replicationFactor, brokers.length);
  if (topic.partitions.every(({ replicas, adding }) => replicas.length >= possible && adding.length === 0)) return [];
  const load = new Load(topic);
  const joined = new Set(topic.partitions.flatMap(({ state }) => state?.isr.map((member) => member.brokerId) ?? []));
  const tried = new Set(topic.partitions.flatMap(({ adding }) => adding));
  const moves = topic.partitions.flatMap((image, partition): readonly PartitionMove[] => {
    const isLed = image.state !== undefined && image.state.leader !== noLeader;
    if (!isLed || image.removing.length > 0 || image.replicas.length > replicationFactor) return [];
    // A replica that is being added is dropped if its broker died, so that the reassignment does not wait for a broker
    // that may never return.
    const kept = image.replicas.filter(
      (id) => !image.adding.includes(id) || brokers.some((broker) => broker.id === id),
    );
    const chosen = load.choose(brokers, kept, replicationFactor - kept.length);
    const added = chosen.some((id) => tried.has(id) && !joined.has(id)) ? [] : chosen;
    for (const id of added) tried.add(id);
    const isAsItIs = added.length === 0 && kept.length === image.replicas.length;
    return isAsItIs ? [] : [{ partition, target: load.order(image.replicas[0] as number, [...kept, ...added]) }];
  });
  if (moves.length === 0) return [];
  const options = { guard, allowReplicationFactorChange: true, byController: true };
  return planMoves(view, topic, moves.slice(0, partitionsPerMultiMax), options).multis;
}

/** Counts a topic's replicas and preferred leaders on each broker. */
class Load {
  readonly #replicas = new Map<number, number>();
  readonly #preferred = new Map<number, number>();

  constructor({ partitions }: TopicImage) {
    for (const { replicas } of partitions) {
      for (const id of replicas) count(this.#replicas, id, 1);
      count(this.#preferred, replicas[0] as number, 1);
    }
  }

  /**
   * Returns up to `missing` brokers without a replica: first those on the least used hosts and racks, then those with
   * the fewest replicas.
   */
  choose(brokers: readonly PlacedBroker[], replicas: readonly number[], missing: number): readonly number[] {
    const chosen: number[] = [];
    while (chosen.length < missing) {
      const taken = [...replicas, ...chosen];
      const used = brokers.filter(({ id }) => taken.includes(id));
      const free = brokers.filter(({ id }) => !taken.includes(id));
      const [next] = free.sort(
        (a, b) => crowding(a, used) - crowding(b, used) || this.#replicasOf(a.id) - this.#replicasOf(b.id),
      );
      if (next === undefined) break;
      count(this.#replicas, next.id, 1);
      chosen.push(next.id);
    }
    return chosen;
  }

  /**
   * The broker that is the preferred leader of the fewest partitions becomes the preferred leader of this partition.
   */
  order(before: number, replicas: readonly number[]): readonly number[] {
    count(this.#preferred, before, -1);
    const times = (id: number): number => this.#preferred.get(id) ?? 0;
    const first = replicas.reduce((best, id) => (times(id) < times(best) ? id : best));
    count(this.#preferred, first, 1);
    return [first, ...replicas.filter((id) => id !== first)];
  }

  #replicasOf(id: number): number {
    return this.#replicas.get(id) ?? 0;
  }
}

function count(counts: Map<number, number>, id: number, by: number): void {
  counts.set(id, (counts.get(id) ?? 0) + by);
}
