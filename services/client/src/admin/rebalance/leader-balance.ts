import { groupBy } from '@naru/runtime';
import { assign, type Broker, leaderOf, lowest, type Partition, Tally } from './placement.ts';

/**
 * Evens out `leaders` by reordering the replicas of `partitions`, which copies nothing. Each topic is spread first,
 * because a broker that leads only the partitions of an idle topic takes no load.
 */
export function balanceLeaders(partitions: readonly Partition[], targets: readonly Broker[], leaders: Tally): void {
  const eligible = new Set(targets);
  for (const own of groupBy(partitions, ({ current }) => current.topic).values()) {
    const inTopic = new Tally(own.map(leaderOf));
    const share = own.length / targets.length;
    for (const partition of own) {
      const from = leaderOf(partition);
      if (inTopic.of(from) <= Math.max(1, share)) continue;
      const candidates = partition.replicas.filter((broker) => eligible.has(broker));
      const to = lowest(candidates, (broker) => [inTopic.of(broker), leaders.of(broker)]) ?? from;
      if (inTopic.of(from) - inTopic.of(to) < 2 || inTopic.of(to) >= share) continue;
      inTopic.shift(from, to);
      lead(partition, to, leaders);
    }
  }
  // The smallest partitions come first, so that the spread of the large topics remains.
  const led = new Map(targets.map((broker) => [broker, new Set<Partition>()]));
  for (const partition of [...partitions].reverse()) led.get(leaderOf(partition))?.add(partition);
  for (let sources = targets; sources.length > 0; ) {
    const source = lowest(sources, (broker) => [-leaders.of(broker)]) as Broker;
    const chain = chainFrom(source, led, leaders);
    if (chain.length === 0) sources = sources.filter((broker) => broker !== source);
    for (const [partition, to] of chain) {
      led.get(leaderOf(partition))?.delete(partition);
      led.get(to)?.add(partition);
      lead(partition, to, leaders);
    }
  }
}

function lead(partition: Partition, leader: Broker, leaders: Tally): void {
  leaders.shift(leaderOf(partition), leader);
  assign(partition, [leader, ...partition.replicas.filter((broker) => broker !== leader)]);
}

/**
 * The shortest chain of leader changes that passes one leadership from `source` to a broker with at least two fewer.
 * The brokers in between keep their counts. If no broker has such a chain, no order of the replicas is more even.
 */
function chainFrom(source: Broker, led: ReadonlyMap<Broker, Set<Partition>>, leaders: Tally): [Partition, Broker][] {
  const countMax = leaders.of(source) - 2;
  if (![...led.keys()].some((broker) => leaders.of(broker) <= countMax)) return [];
  const chains = new Map<Broker, [Partition, Broker][]>([[source, []]]);
  for (const [from, chain] of chains) {
    for (const partition of led.get(from) ?? []) {
      for (const to of partition.replicas) {
        if (chains.has(to) || !led.has(to)) continue;
        if (leaders.of(to) <= countMax) return [...chain, [partition, to]];
        chains.set(to, [...chain, [partition, to]]);
      }
    }
  }
  return [];
}
