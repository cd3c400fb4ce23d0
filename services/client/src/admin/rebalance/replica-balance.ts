import { groupBy } from '@naru/runtime';
import { balanceLeaders } from './leader-balance.ts';
import {
  assign,
  type Broker,
  isLower,
  leaderOf,
  lowest,
  mayMove,
  move,
  type Partition,
  sumOf,
  Tally,
} from './placement.ts';

/** A broker within this share of the mean is balanced. */
const tolerance = 0.05;
/** Beyond this share, the planner also exchanges replicas, and moves replicas for the sake of leaders. */
const limit = 0.1;
const roundsMax = 20;
const exchangeCandidatesMax = 64;

/**
 * Evens out bytes, leaders and replica counts, in that order of priority. An exact solution is bin packing, so this is
 * a greedy search. A round is kept only if it improves the balance, so a second plan finds nothing to do.
 */
export function balance(partitions: readonly Partition[], targets: readonly Broker[]): void {
  const search = new Search(partitions, targets);
  const improves = (round: () => void): boolean => {
    const before = search.imbalance();
    if (before.every((excess) => excess === 0)) return false;
    const saved = partitions.map(({ replicas }) => replicas);
    round();
    if (isLower(search.imbalance(), before)) return true;
    for (const [index, partition] of partitions.entries()) assign(partition, saved[index] as readonly Broker[]);
    return false;
  };
  for (let round = 0; round < roundsMax; round++) {
    if (!improves(() => search.spread()) && !improves(() => search.relocateLeaders())) return;
  }
}

class Search {
  readonly #partitions: readonly Partition[];
  readonly #targets: readonly Broker[];
  readonly #meanBytes: number;
  /** From this rank, all partitions together have 1 % of a broker's bytes. They are balanced by their number. */
  readonly #smallRank: number;

  constructor(partitions: readonly Partition[], targets: readonly Broker[]) {
    this.#partitions = partitions;
    this.#targets = targets;
    this.#meanBytes = sumOf(targets, bytesOf) / targets.length;
    let bytes = sumOf(partitions, ({ sizeBytes }) => sizeBytes);
    let rank = 0;
    while (bytes > this.#meanBytes / 100) bytes -= (partitions[rank++] as Partition).sizeBytes;
    this.#smallRank = rank;
  }

  /** Lower is better, and the first element matters most. */
  imbalance(): readonly number[] {
    const leaders = this.#leaders().of;
    // Where large partitions cannot be even, a negligible number of bytes must not outweigh the leaders.
    const largeBytes = ({ partitions }: Broker): number =>
      sumOf(partitions, ({ rank, sizeBytes }) => (rank < this.#smallRank ? sizeBytes : 0));
    return [
      this.#excess(largeBytes, limit - 0.01),
      this.#excess(leaders, limit),
      this.#excess(largeBytes, tolerance),
      this.#excess(leaders, tolerance),
      this.#excess(countOf, limit),
    ];
  }

  spread(): void {
    if (this.#excess(bytesOf, tolerance) > 0) this.#spreadTopics(this.#partitions.slice(0, this.#smallRank), true);
    this.#spreadBytes();
    if (this.#excess(countOf, limit) > 0) {
      const small = this.#partitions.slice(this.#smallRank);
      this.#spreadTopics(small, false);
      for (const partition of small.reverse()) this.#moveOne(partition, countOf, () => true);
    }
    balanceLeaders(this.#partitions, this.#targets, this.#leaders());
  }

  /** A broker with a few large replicas cannot lead its share, so it receives the smallest leaders of others. */
  relocateLeaders(): void {
    const leaders = this.#leaders();
    const mean = this.#partitions.length / this.#targets.length;
    if (this.#excess(leaders.of, limit) === 0) return;
    for (const partition of [...this.#partitions].reverse()) {
      const from = leaderOf(partition);
      if (leaders.of(from) <= mean) continue;
      const candidates = this.#targets.filter((to) => leaders.of(to) < mean && mayMove(partition, from, to));
      const to = lowest(candidates, (broker) => [leaders.of(broker)]) ?? from;
      if (leaders.of(from) - leaders.of(to) < Math.max(2, tolerance * mean)) continue;
      move(partition, from, to);
      leaders.shift(from, to);
    }
    this.#spreadBytes();
    balanceLeaders(this.#partitions, this.#targets, this.#leaders());
  }

  /** Takes the bytes that must move from all topics in proportion, so that no broker specialises in one topic. */
  #spreadTopics(partitions: readonly Partition[], isByBytes: boolean): void {
    for (const own of groupBy(partitions, ({ current }) => current.topic).values()) {
      const inTopic = new Tally(own.flatMap(({ replicas }) => replicas));
      for (const partition of own) {
        const fits = (from: Broker, to: Broker): boolean =>
          isByBytes ? partition.sizeBytes <= this.#surplus(from, to) : countOf(from) > countOf(to);
        const moved = this.#moveOne(partition, inTopic.of, fits);
        if (moved !== undefined) inTopic.shift(...moved);
      }
    }
  }

  /** Moves one replica to a broker whose count is lower by at least two, and returns both brokers. */
  #moveOne(
    partition: Partition,
    count: (broker: Broker) => number,
    fits: (from: Broker, to: Broker) => boolean,
  ): [Broker, Broker] | undefined {
    for (const from of [...partition.replicas].sort((a, b) => count(b) - count(a))) {
      const countMax = count(from) - 2;
      if (countMax < 0) break;
      const open = this.#targets.filter(
        (to) => fits(from, to) && count(to) <= countMax && mayMove(partition, from, to),
      );
      const to = lowest(open, (broker) => [count(broker), broker.bytes]);
      if (to === undefined) continue;
      move(partition, from, to);
      return [from, to];
    }
    return undefined;
  }

  /** The bytes that can move without either broker crossing the mean. Every even placement has to move them. */
  #surplus(from: Broker, to: Broker): number {
    return Math.min(from.bytes - this.#meanBytes, this.#meanBytes - to.bytes);
  }

  /** Tries the cheapest kind of step first. Every step narrows the gap between two brokers. */
  #spreadBytes(): void {
    const gapShare = (share: number) => (from: Broker, to: Broker) => share * (from.bytes - to.bytes);
    for (let sweep = 0; sweep < 5 * roundsMax; sweep++) {
      const hasMoved =
        this.#transfer(tolerance, (from, to) => this.#surplus(from, to)) ||
        this.#transfer(tolerance, gapShare(0.5)) ||
        this.#transfer(limit - 0.01, gapShare(0.9)) ||
        this.#exchange();
      if (!hasMoved) return;
    }
  }

  /** Moves replicas of at most `bytesMax`, largest first, between the brokers that are uneven by more than `share`. */
  #transfer(share: number, bytesMax: (from: Broker, to: Broker) => number): boolean {
    let hasMoved = false;
    for (const from of this.#byBytes().reverse()) {
      let own: readonly Partition[] | undefined;
      for (const to of this.#byBytes()) {
        if (!this.#isUneven(from, to, share) || bytesMax(from, to) <= 0) continue;
        own ??= this.#largeOn(from);
        for (const partition of own) {
          if (partition.sizeBytes > bytesMax(from, to) || !mayMove(partition, from, to)) continue;
          if (!from.partitions.has(partition)) continue;
          move(partition, from, to);
          hasMoved = true;
          if (!this.#isUneven(from, to, share)) break;
        }
      }
    }
    return hasMoved;
  }

  /** Exchanges a replica for a smaller one, where every single replica is too large to narrow the gap. */
  #exchange(): boolean {
    const sorted = this.#byBytes();
    const [lightest, heaviest] = [sorted[0], sorted.at(-1)] as [Broker, Broker];
    const movable = (from: Broker, to: Broker): Partition[] =>
      this.#largeOn(from)
        .filter((partition) => mayMove(partition, from, to))
        .slice(-exchangeCandidatesMax);
    const exchanges = (from: Broker, to: Broker): boolean => {
      if (!this.#isUneven(from, to, limit - 0.01)) return false;
      const gap = from.bytes - to.bytes;
      const gapAfter = ([out, back]: readonly [Partition, Partition]): number =>
        Math.abs(gap - 2 * (out.sizeBytes - back.sizeBytes));
      const returning = movable(to, from);
      const pairs = movable(from, to).flatMap((out) => returning.map((back) => [out, back] as const));
      const best = lowest(pairs, (pair) => [gapAfter(pair), pair[0].sizeBytes]);
      if (best === undefined || gapAfter(best) > 0.8 * gap) return false;
      move(best[0], from, to);
      move(best[1], to, from);
      return true;
    };
    return sorted.some((other) => exchanges(heaviest, other) || exchanges(other, lightest));
  }

  #isUneven(from: Broker, to: Broker, share: number): boolean {
    const mean = this.#meanBytes;
    return from.bytes - to.bytes > tolerance * mean && Math.max(from.bytes - mean, mean - to.bytes) > share * mean;
  }

  /** The sum of the squared distances by which brokers are further than `share` from the mean. */
  #excess(loadOf: (broker: Broker) => number, share: number): number {
    const loads = this.#targets.map(loadOf).sort((a, b) => a - b);
    const mean = sumOf(loads, (load) => load) / loads.length;
    const low = Math.min(mean * (1 - share), Math.floor(mean));
    const high = Math.max(mean * (1 + share), Math.ceil(mean));
    return sumOf(loads, (load) => Math.max(0, low - load, load - high) ** 2);
  }

  #largeOn({ partitions }: Broker): Partition[] {
    return [...partitions].filter(({ rank }) => rank < this.#smallRank).sort((a, b) => a.rank - b.rank);
  }

  #byBytes(): Broker[] {
    return [...this.#targets].sort((a, b) => a.bytes - b.bytes);
  }

  #leaders(): Tally {
    return new Tally(this.#partitions.map(leaderOf));
  }
}

function bytesOf({ bytes }: Broker): number {
  return bytes;
}

function countOf({ partitions }: Broker): number {
  return partitions.size;
}
