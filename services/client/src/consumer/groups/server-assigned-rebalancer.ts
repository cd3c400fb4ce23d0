import type { Cluster } from '../../cluster/cluster.ts';
import type { ConsumerConfig } from '../../config.ts';
import { keyOf } from './assignors/assignor.ts';
import { ChangeFlag } from './change-flag.ts';
import type { RebalancerParts } from './classic-rebalancer.ts';
import { ConsumerHeartbeats, type MemberPartition, memberPartitionKey } from './consumer-heartbeats.ts';
import type { Rebalancer } from './group-host.ts';
import { ServerAssignedMembership } from './server-assigned-membership.ts';

/**
 * A member that uses the protocol of KIP-848, in which the coordinator computes the assignment. The member revokes
 * partitions as requested, confirms this with a heartbeat, and then takes over the added partitions. It keeps reading
 * all other partitions.
 */
export class ServerAssignedRebalancer implements Rebalancer {
  readonly membership: ServerAssignedMembership;
  readonly #parts: RebalancerParts;
  /** Topic ids of the assigned partitions, because a topic that was deleted and created again has the same name. */
  readonly #topicIds = new Map<string, string>();
  readonly #heartbeats: ConsumerHeartbeats;
  readonly #change = new ChangeFlag();
  #isStable = false;

  constructor(cluster: Cluster, config: ConsumerConfig, parts: RebalancerParts) {
    this.#parts = parts;
    this.#heartbeats = new ConsumerHeartbeats(config, {
      link: parts.link,
      topics: () => parts.topics.topics,
      owned: () => this.#owned(),
    });
    this.membership = new ServerAssignedMembership(cluster, config, {
      heartbeats: this.#heartbeats,
      sincePollMs: parts.sincePollMs,
      onChange: () => this.#changed(),
    });
  }

  get isStable(): boolean {
    return this.#isStable;
  }

  subscriptionChanged(): void {
    this.membership.requestHeartbeat();
    this.#changed();
  }

  async rebalance(): Promise<void> {
    const { membership } = this;
    const { topics, handover, signal } = this.#parts;
    this.#change.clear();
    if (membership.fatal !== undefined) {
      await handover.removeLost();
      throw membership.fatal;
    }
    const before = topics.topics;
    await topics.resolve();
    if (topics.topics !== before) membership.requestHeartbeat();
    if (membership.isLost) await handover.removeLost();
    if (signal.aborted) return;
    await membership.join();
    const isReached = await this.#reconcile();
    this.#isStable = isReached && !membership.isLost;
    if (isReached && !membership.isLost) await this.#change.raised(signal);
  }

  /** Takes one step towards the target assignment. Returns true when the target is reached. */
  async #reconcile(): Promise<boolean> {
    const { membership } = this;
    const { handover } = this.#parts;
    const { targetAssignment } = this.#heartbeats;
    const target = new Set(targetAssignment?.map(memberPartitionKey));
    const surplus = this.#owned().filter((partition) => !target.has(memberPartitionKey(partition)));
    if (targetAssignment === undefined) return true;
    if (surplus.length > 0) {
      this.#isStable = false;
      await handover.revoke(surplus.map(({ topic, partition }) => ({ topic, partition })));
      // Other members are waiting for these partitions.
      if (!membership.isLost) membership.requestHeartbeat();
      return false;
    }
    const owned = new Set(this.#owned().map(memberPartitionKey));
    const isMissing = (partition: MemberPartition): boolean =>
      partition.topic !== '' && !owned.has(memberPartitionKey(partition));
    if (!targetAssignment.some(isMissing)) return true;
    await handover.assign(() => this.#newAssignment());
    return true;
  }

  /** Returns undefined if the target assignment has changed meanwhile; the next rebalance handles it. */
  #newAssignment(): readonly MemberPartition[] | undefined {
    const { targetAssignment } = this.#heartbeats;
    const target = new Set(targetAssignment?.map(memberPartitionKey));
    if (
      targetAssignment === undefined ||
      this.#owned().some((partition) => !target.has(memberPartitionKey(partition)))
    ) {
      return undefined;
    }
    const known = targetAssignment.filter(({ topic }) => topic !== '');
    for (const partition of known) this.#topicIds.set(keyOf(partition), partition.topicId);
    return known;
  }

  #owned(): readonly MemberPartition[] {
    return this.#parts.host.assignment().map(({ topic, partition }) => {
      return { topicId: this.#topicIds.get(keyOf({ topic, partition })) ?? '', topic, partition };
    });
  }

  #changed(): void {
    this.#change.raise();
    this.#parts.host.wake();
  }
}
