import type { Steps } from '@naru/runtime';
import { partitionKey } from '../partition-set.ts';
import type { AssignedMember, ServerAssignor } from './server-assignor.ts';

/**
 * Assigns every member the same number of partitions (plus or minus one) and moves as few as possible. Members keep
 * their partitions, unassigned partitions go to the least loaded members, and only then does a member's surplus move to
 * another member. If members subscribe to different topics, the assignment is as even as the subscriptions allow.
 */
export const uniform: ServerAssignor = {
  name: 'uniform',
  *assign(members, partitions) {
    const shares = members
      .map((member): Share => ({ member, partitions: new Set() }))
      .sort((a, b) => (a.member.memberId < b.member.memberId ? -1 : 1));
    const subscribers = yield* subscribersByTopic(shares);
    const wanted = yield* keep(shares, partitions);
    for (const [partition, topicId] of wanted) {
      leastOf(subscribers.get(topicId) ?? [])?.partitions.add(partition);
      yield;
    }
    while (yield* balanceOnce(shares, subscribers));
    return new Map(shares.map(({ member, partitions: share }) => [member.memberId, share]));
  },
};

interface Share {
  readonly member: AssignedMember;
  readonly partitions: Set<string>;
}

function* subscribersByTopic(shares: readonly Share[]): Steps<ReadonlyMap<string, readonly Share[]>> {
  const subscribers = new Map<string, Share[]>();
  for (const share of shares) {
    for (const topicId of share.member.topicIds) {
      const all = subscribers.get(topicId);
      if (all === undefined) subscribers.set(topicId, [share]);
      else all.push(share);
    }
    yield;
  }
  return subscribers;
}

/**
 * Members keep the previous partitions that they still subscribe to. Returns the other partitions, with their topics.
 */
function* keep(shares: readonly Share[], partitions: ReadonlyMap<string, number>): Steps<ReadonlyMap<string, string>> {
  const open = new Map<string, string>();
  for (const [topicId, count] of partitions) {
    for (let i = 0; i < count; i++) open.set(partitionKey(topicId, i), topicId);
    yield;
  }
  for (const { member, partitions: share } of shares) {
    for (const partition of member.target) {
      const topicId = open.get(partition);
      if (topicId === undefined || !member.topicIds.has(topicId)) continue;
      share.add(partition);
      open.delete(partition);
    }
    yield;
  }
  return open;
}

function leastOf(shares: readonly Share[]): Share | undefined {
  let least: Share | undefined;
  for (const share of shares) if (least === undefined || share.partitions.size < least.partitions.size) least = share;
  return least;
}

/** Terminates, as each move reduces the sum of squares. */
function* balanceOnce(shares: readonly Share[], subscribers: ReadonlyMap<string, readonly Share[]>): Steps<boolean> {
  let isMoved = false;
  for (const share of shares) {
    for (const partition of [...share.partitions].reverse()) {
      yield;
      const to = leastOf(subscribers.get(partition.slice(0, partition.lastIndexOf('/'))) ?? []);
      if (to === undefined || to.partitions.size + 1 >= share.partitions.size) continue;
      share.partitions.delete(partition);
      to.partitions.add(partition);
      isMoved = true;
    }
  }
  return isMoved;
}
