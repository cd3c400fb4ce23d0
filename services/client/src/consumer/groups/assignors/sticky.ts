import { decodeStickyUserData, encodeStickyUserData } from '@naru/kafka-protocol';
import type { TopicPartition } from '../../../topic-partition.ts';
import {
  type Assignor,
  compareMembers,
  compareText,
  emptyAssignment,
  type GroupMember,
  keyOf,
  type PartitionCounts,
} from './assignor.ts';

/** The partitions that a member claims to own, and since which generation. */
interface Claim {
  readonly partitions: readonly TopicPartition[];
  readonly generation: number;
}

/** A member's partitions while the assignment is computed. */
interface Share {
  readonly memberId: string;
  readonly topics: ReadonlySet<string>;
  readonly partitions: Map<string, TopicPartition>;
}

/**
 * Computes an assignment that is as balanced as the subscriptions allow and stays close to the previous assignment
 * (Kafka: StickyAssignor). The protocol is eager, so a member owns no partitions when it joins and sends its previous
 * partitions as user data.
 */
export const stickyAssignor: Assignor = {
  name: 'sticky',
  protocols: ['eager'],
  userData: ({ lastAssigned, generation }) => encodeStickyUserData({ partitions: lastAssigned, generation }),
  assign(partitions, members) {
    const held = currentOwners(partitions, members, claimInUserData);
    return new Map(assignSticky(partitions, members, held).map((share) => [share.memberId, inOrder(share)]));
  },
};

/**
 * Computes the same assignment with the cooperative protocol (KIP-429). A partition that another member still owns is
 * not assigned in this round. The owner revokes the partition when it receives its assignment and then rejoins, and the
 * next round assigns the partition. A partition therefore never has two owners.
 */
export const cooperativeStickyAssignor: Assignor = {
  name: 'cooperative-sticky',
  protocols: ['cooperative', 'eager'],
  assign(partitions, members) {
    const held = currentOwners(partitions, members, claimInSubscription);
    // A member may still be reading every partition that it names, even if its claim is outdated (an older generation).
    const holders = new Map<string, Set<string>>();
    for (const { memberId, ownedPartitions } of members) {
      for (const owned of ownedPartitions) {
        const key = keyOf(owned);
        holders.set(key, (holders.get(key) ?? new Set()).add(memberId));
      }
    }
    const isFree = (memberId: string, partition: TopicPartition): boolean => {
      const current = holders.get(keyOf(partition));
      return current === undefined || (current.size === 1 && current.has(memberId));
    };
    const result = emptyAssignment(members);
    for (const share of assignSticky(partitions, members, held)) {
      result.set(
        share.memberId,
        inOrder(share).filter((partition) => isFree(share.memberId, partition)),
      );
    }
    return result;
  },
};

function claimInUserData({ userData, ownedPartitions, generationId }: GroupMember): Claim {
  if (userData === null) return { partitions: ownedPartitions, generation: generationId };
  try {
    return decodeStickyUserData(userData);
  } catch {
    // The data was written by another version, so the member is treated as if it had owned nothing.
    return { partitions: [], generation: -1 };
  }
}

function claimInSubscription({ ownedPartitions, generationId }: GroupMember): Claim {
  return { partitions: ownedPartitions, generation: generationId };
}

/**
 * Returns the owner of each partition according to the valid claims. The latest generation wins, and two claims from
 * the same generation cancel each other (KIP-341, KAFKA-12984).
 */
function currentOwners(
  partitions: PartitionCounts,
  members: readonly GroupMember[],
  claimOf: (member: GroupMember) => Claim,
): Map<string, string> {
  const best = new Map<string, { memberId: string | undefined; generation: number }>();
  for (const member of members) {
    const claim = claimOf(member);
    const topics = new Set(member.topics);
    for (const partition of claim.partitions) {
      if (!topics.has(partition.topic) || partition.partition >= (partitions.get(partition.topic) ?? 0)) continue;
      const key = keyOf(partition);
      const known = best.get(key);
      if (known === undefined || known.generation < claim.generation) {
        best.set(key, { memberId: member.memberId, generation: claim.generation });
      } else if (known.generation === claim.generation && known.memberId !== member.memberId) {
        known.memberId = undefined;
      }
    }
  }
  const owners = new Map<string, string>();
  for (const [key, { memberId }] of best) if (memberId !== undefined) owners.set(key, memberId);
  return owners;
}

/**
 * Members keep their partitions, and each unowned partition is assigned to the member with the fewest. Partitions then
 * move from members with many to members with few, as long as this improves the balance.
 */
function assignSticky(
  partitions: PartitionCounts,
  members: readonly GroupMember[],
  owners: ReadonlyMap<string, string>,
): Share[] {
  const shares = [...members]
    .sort(compareMembers)
    .map((member): Share => ({ memberId: member.memberId, topics: new Set(member.topics), partitions: new Map() }));
  const byId = new Map(shares.map((share) => [share.memberId, share]));
  const free: TopicPartition[] = [];
  for (const topic of [...new Set(shares.flatMap((share) => [...share.topics]))].sort(compareText)) {
    for (let partition = 0; partition < (partitions.get(topic) ?? 0); partition++) {
      const key = keyOf({ topic, partition });
      const owner = byId.get(owners.get(key) ?? '');
      if (owner === undefined) free.push({ topic, partition });
      else owner.partitions.set(key, { topic, partition });
    }
  }
  assignFree(free, shares);
  balance(shares, owners);
  return shares;
}

function assignFree(free: TopicPartition[], shares: readonly Share[]): void {
  const readersByTopic = new Map<string, Share[]>();
  for (const { topic } of free) {
    if (readersByTopic.has(topic)) continue;
    readersByTopic.set(
      topic,
      shares.filter((share) => share.topics.has(topic)),
    );
  }
  const readersOf = ({ topic }: TopicPartition): Share[] => readersByTopic.get(topic) as Share[];
  // Partitions with the fewest possible owners are assigned first, so that the remaining partitions can balance the
  // result.
  free.sort((a, b) => readersOf(a).length - readersOf(b).length);
  for (const partition of free) {
    let least: Share | undefined;
    for (const share of readersOf(partition)) {
      if (least === undefined || share.partitions.size < least.partitions.size) least = share;
    }
    least?.partitions.set(keyOf(partition), partition);
  }
}

/**
 * Moves one partition at a time to a member that has at least two fewer. Each move lowers the sum of squares, so the
 * loop terminates.
 */
function balance(shares: readonly Share[], owners: ReadonlyMap<string, string>): void {
  for (;;) {
    const ascending = [...shares].sort((a, b) => a.partitions.size - b.partitions.size);
    if (!moveOne(ascending, owners)) return;
  }
}

function moveOne(ascending: readonly Share[], owners: ReadonlyMap<string, string>): boolean {
  for (const to of ascending) {
    for (let i = ascending.length - 1; i >= 0; i--) {
      const from = ascending[i] as Share;
      if (from.partitions.size < to.partitions.size + 2) break;
      const moved = movable(from, to, owners);
      if (moved === undefined) continue;
      from.partitions.delete(moved);
      const slash = moved.lastIndexOf('/');
      to.partitions.set(moved, { topic: moved.slice(0, slash), partition: Number(moved.slice(slash + 1)) });
      return true;
    }
  }
  return false;
}

/** Prefers a partition that `to` owned before, then one that `from` did not own before, then any. */
function movable(from: Share, to: Share, owners: ReadonlyMap<string, string>): string | undefined {
  let best: string | undefined;
  let bestRank = -1;
  for (const [key, { topic }] of from.partitions) {
    if (!to.topics.has(topic)) continue;
    const owner = owners.get(key);
    const rank = owner === to.memberId ? 2 : owner === from.memberId ? 0 : 1;
    if (rank >= bestRank) {
      best = key;
      bestRank = rank;
    }
    if (rank === 2) break;
  }
  return best;
}

function inOrder(share: Share): TopicPartition[] {
  return [...share.partitions.values()].sort((a, b) => compareText(a.topic, b.topic) || a.partition - b.partition);
}
