import type { Steps } from '@naru/runtime';
import type { ConsumerMemberValue } from '../records/consumer-group-values.ts';
import { range } from './assignors/range.ts';
import type { AssignedMember, ServerAssignor } from './assignors/server-assignor.ts';
import { uniform } from './assignors/uniform.ts';
import type { GroupMember } from './group-state.ts';
import { isSameSet, type PartitionSet } from './partition-set.ts';
import { metadataHash, Subscriptions } from './subscriptions.ts';
import type { TopicCatalog } from './topic-catalog.ts';

const serverAssignors: ReadonlyMap<string, ServerAssignor> = new Map([uniform, range].map((one) => [one.name, one]));

/** A hash that matches no set of topics, so that the next step of any member starts a new epoch. */
export const outdatedHash = -1;

/** A heartbeat computes the assignment itself up to these sizes, at which that takes about a millisecond. */
export const smallGroup = { membersMax: 16, costMax: 1_000 };
/** The cost of testing a topic's name, relative to that of one partition for one member. */
const matchCost = 20;

/** The subscriptions of a group's members, in terms of the topics of the cluster. */
export interface Resolved {
  readonly assignor: ServerAssignor;
  readonly subscribers: readonly AssignedMember[];
  /** Includes the topics that do not exist. */
  readonly topics: ReadonlySet<string>;
  /** The partition counts by topic id. */
  readonly partitions: ReadonlyMap<string, number>;
  /** A hash of the subscribed topics, their partitions and the members that are not authorized for them. */
  readonly hash: number;
}

/**
 * Computes the target assignment from the members' subscriptions, the topics of the cluster and the assignor that most
 * members request.
 */
export class TargetAssignments {
  readonly #names: readonly string[];
  readonly subscriptions: Subscriptions;
  readonly #catalog: TopicCatalog;

  /** `names` lists the assignors, the default first. */
  constructor(names: readonly string[], catalog: TopicCatalog) {
    this.#names = names;
    this.#catalog = catalog;
    this.subscriptions = new Subscriptions(catalog);
  }

  /** Whether the assignment of these members needs no yielding. */
  isCheap(members: Iterable<GroupMember>): boolean {
    let cost = 0;
    for (const member of members) {
      const pattern = this.subscriptions.patternOf(member);
      if (pattern?.isCostly && !pattern.isCurrent) return false;
      const untested = pattern?.beginUpdate().untested ?? [];
      cost += matchCost * untested.length;
      for (const topic of member.metadata.subscribedTopicNames.concat(pattern?.topics ?? [], untested)) {
        cost += this.#catalog.find(topic)?.partitions ?? 1;
        if (cost > smallGroup.costMax) return false;
      }
    }
    return true;
  }

  *resolve(members: readonly GroupMember[]): Steps<Resolved> {
    const { subscriptions } = this;
    subscriptions.keepPatternsOf(members);
    const [topics, partitions, hidden] = [new Set<string>(), new Map<string, number>(), new Map<string, number>()];
    const shared = new Map<string, { readonly topicIds: Set<string>; readonly hiddenHash: number }>();
    const subscribers: AssignedMember[] = [];
    for (const member of members) {
      const key = subscriptions.keyOf(member);
      if (!shared.has(key)) {
        const own = yield* subscriptions.of(member);
        const found = own.topics.flatMap((name) => this.#catalog.find(name) ?? []);
        for (const name of own.topics) topics.add(name);
        for (const topic of found) partitions.set(topic.id, topic.partitions);
        const hiddenHash = own.hidden.length && metadataHash(new Map(own.hidden.map((name) => [name, 0])));
        shared.set(key, { topicIds: new Set(found.map(({ id }) => id)), hiddenHash });
      }
      const [{ topicIds, hiddenHash }, { instanceId }] = [shared.get(key)!, member.metadata];
      subscribers.push({ memberId: member.id, instanceId, topicIds, target: member.target });
      // A member's permissions must affect the hash even if other members subscribe to the same topics.
      if (hiddenHash !== 0) hidden.set(`hidden from ${instanceId ?? member.id}`, hiddenHash);
      yield;
    }
    const assignor = this.assignorOf(members.map(({ metadata }) => metadata));
    return { assignor, subscribers, topics, partitions, hash: metadataHash(new Map([...partitions, ...hidden])) };
  }

  /** Returns the targets that change, by member id. */
  *compute({ assignor, subscribers, partitions }: Resolved): Steps<ReadonlyMap<string, PartitionSet>> {
    const targets = new Map(yield* assignor.assign(subscribers, partitions));
    for (const { memberId, target } of subscribers) {
      if (isSameSet(target, targets.get(memberId)!)) targets.delete(memberId);
      yield;
    }
    return targets;
  }

  /** The assignor that most members request. */
  assignorOf(members: readonly ConsumerMemberValue[]): ServerAssignor {
    const votes = new Map<string, number>();
    for (const { serverAssignor: name } of members) if (name !== null) votes.set(name, (votes.get(name) ?? 0) + 1);
    const [first = uniform.name] = this.#names;
    const [elected = first] = [...votes].sort(([, a], [, b]) => b - a).map(([name]) => name);
    return serverAssignors.get(elected) ?? uniform;
  }
}
