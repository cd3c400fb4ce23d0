import type { ConsumerMemberValue } from '../records/consumer-group-values.ts';
import { range } from './assignors/range.ts';
import type { ServerAssignor } from './assignors/server-assignor.ts';
import { uniform } from './assignors/uniform.ts';
import type { GroupMember } from './group-state.ts';
import type { PartitionSet } from './partition-set.ts';
import { metadataHash, Subscriptions } from './subscriptions.ts';
import type { TopicCatalog } from './topic-catalog.ts';

const serverAssignors: ReadonlyMap<string, ServerAssignor> = new Map([uniform, range].map((one) => [one.name, one]));

/** A hash that matches no set of topics, so that the next step of any member starts a new epoch. */
export const outdatedHash = -1;

/**
 * Computes the target assignment from the members' subscriptions, the topics of the cluster and the assignor that most
 * members request.
 */
export class TargetAssignments {
  readonly #names: readonly string[];
  readonly subscriptions: Subscriptions;
  /** The last hash, with the versions of the members and topics that it was computed for. */
  #hashed: { readonly members: number; readonly topics: number; readonly hash: number } | undefined;

  /** `names` lists the assignors, the default first. */
  constructor(names: readonly string[], catalog: TopicCatalog) {
    this.#names = names;
    this.subscriptions = new Subscriptions(catalog);
  }

  topicsOf(members: Iterable<GroupMember>): ReadonlySet<string> {
    const topics = [...members].map((member) => this.subscriptions.topicsOf(member));
    return new Set(topics.flatMap((names) => [...names]));
  }

  /**
   * A hash of the subscribed topics, their partitions and the members that are not authorized for them.
   * `membersVersion` is the cache key for the state of the members. It is undefined if `members` differs from the
   * stored state.
   */
  hash(members: readonly GroupMember[], membersVersion?: number): number {
    const topics = this.subscriptions.version;
    const cached = this.#hashed;
    if (cached !== undefined && cached.members === membersVersion && cached.topics === topics) return cached.hash;
    const hash = metadataHash(new Map([...this.#partitions(members), ...this.#hidden(members)]));
    if (membersVersion !== undefined) this.#hashed = { members: membersVersion, topics, hash };
    return hash;
  }

  compute(members: readonly GroupMember[]): ReadonlyMap<string, PartitionSet> {
    const subscribers = members.map((member) => ({
      memberId: member.id,
      instanceId: member.metadata.instanceId,
      topicIds: this.subscriptions.idsOf(this.subscriptions.topicsOf(member)),
      target: member.target,
    }));
    return this.assignorOf(members.map(({ metadata }) => metadata)).assign(subscribers, this.#partitions(members));
  }

  /** The assignor that most members request. */
  assignorOf(members: readonly ConsumerMemberValue[]): ServerAssignor {
    const votes = new Map<string, number>();
    for (const { serverAssignor: name } of members) if (name !== null) votes.set(name, (votes.get(name) ?? 0) + 1);
    const [first = uniform.name] = this.#names;
    const [elected = first] = [...votes].sort(([, a], [, b]) => b - a).map(([name]) => name);
    return serverAssignors.get(elected) ?? uniform;
  }

  #partitions(members: readonly GroupMember[]): ReadonlyMap<string, number> {
    return this.subscriptions.partitionsOf(this.topicsOf(members));
  }

  /** Ensures that a member's permissions affect the hash even if other members subscribe to the same topics. */
  *#hidden(members: readonly GroupMember[]): Iterable<[string, number]> {
    for (const member of members) {
      const name = member.metadata.instanceId ?? member.id;
      for (const topic of this.subscriptions.hiddenFrom(member)) yield [`${topic} hidden from ${name}`, 0];
    }
  }
}
