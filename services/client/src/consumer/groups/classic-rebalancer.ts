import { decodeAssignment, encodeSubscription } from '@naru/kafka-protocol';
import type { Cluster } from '../../cluster/cluster.ts';
import type { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { ConsumerConfig } from '../../config.ts';
import { catchIfPromise } from '../../thrown.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import type { ClassicProtocol } from './application-member.ts';
import type { GroupAssignor, RebalanceProtocol } from './assignors/assignor.ts';
import { ClassicMembership, type JoinOutcome, type JoinPlan } from './classic-membership.ts';
import { assignGroup, memberOf, protocolOf, topicsOf } from './group-assignment.ts';
import type { GroupHost, Rebalancer } from './group-host.ts';
import { type Handover, without } from './handover.ts';
import type { SubscribedTopics } from './subscribed-topics.ts';

export interface RebalancerParts {
  readonly link: CoordinatorLink;
  readonly host: GroupHost;
  readonly handover: Handover;
  readonly topics: SubscribedTopics;
  /** Milliseconds since the application's last activity in poll. */
  readonly sincePollMs: () => number;
  readonly signal: AbortSignal;
}

/** A member that uses the classic protocol, in which all members join and one of them computes the assignment. */
export class ClassicRebalancer implements Rebalancer {
  readonly membership: ClassicMembership;
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #parts: RebalancerParts;
  readonly #assignors: readonly GroupAssignor[];
  readonly #protocol: RebalanceProtocol;
  #isStable = false;
  #rejoinReason: string | undefined;
  #onRejoinWanted: (() => void) | undefined;
  #lastAssigned: readonly TopicPartition[] = [];
  #assignedGeneration = -1;

  constructor(
    cluster: Cluster,
    config: ConsumerConfig,
    { assignors, report }: ClassicProtocol,
    parts: RebalancerParts,
  ) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
    this.#assignors = assignors;
    this.#protocol = protocolOf(assignors);
    this.membership = new ClassicMembership(cluster, config, {
      ...parts,
      report,
      onRejoin: (reason) => this.subscriptionChanged(reason),
    });
  }

  get isStable(): boolean {
    return this.#isStable;
  }

  /** Makes the member rejoin. */
  subscriptionChanged(reason: string): void {
    this.#rejoinReason ??= reason;
    this.#onRejoinWanted?.();
    this.#parts.host.wake();
  }

  async rebalance(): Promise<void> {
    const { membership } = this;
    const { topics, handover, signal } = this.#parts;
    this.#isStable = false;
    this.#rejoinReason = undefined;
    if (membership.fatal !== undefined) {
      await this.#removeLost();
      throw membership.fatal;
    }
    await topics.resolve();
    if (membership.isLost) await this.#removeLost();
    else await handover.revoke(this.#partitionsToRevoke());
    if (!signal.aborted) await handover.announceJoin();
    // This join answers all requests to rejoin so far, so it must include the changes during the revocation.
    while (topics.isStale && !signal.aborted) await topics.resolve();
    if (signal.aborted || membership.isLost) return;
    this.#rejoinReason = undefined;
    const outcome = await membership.join(() => this.#plan());
    if (signal.aborted || outcome.kind === 'lost') return;
    await this.#applyAssignment(outcome);
    if (!membership.isLost) await this.#rejoinWanted();
  }

  async #removeLost(): Promise<void> {
    this.#assignedGeneration = -1;
    await this.#parts.handover.removeLost();
  }

  /**
   * The eager protocol revokes all partitions. The cooperative protocol revokes only the partitions of unsubscribed
   * topics.
   */
  #partitionsToRevoke(): TopicPartition[] {
    const owned = this.#parts.host.assignment();
    if (this.#protocol === 'eager') return owned;
    const wanted = new Set(this.#parts.topics.topics);
    return owned.filter(({ topic }) => !wanted.has(topic));
  }

  async #applyAssignment(outcome: Extract<JoinOutcome, { kind: 'joined' }>): Promise<void> {
    const { topics, host, handover } = this.#parts;
    const { partitions, userData } = decodeAssignment(outcome.assignment);
    topics.watch(outcome.isLeader);
    const { generation } = this.membership.identity;
    const chosen = this.#assignors.find(({ name }) => name === outcome.protocolName);
    const assignment = { partitions: structuredClone(partitions), userData, generation, isLeader: outcome.isLeader };
    catchIfPromise(chosen?.onAssignment?.(assignment), (err) =>
      this.#cluster.logger.error({ err }, 'onAssignment failed'),
    );
    const revoked = without(host.assignment(), partitions);
    await handover.revoke(revoked);
    await handover.assign(() => {
      topics.watch(outcome.isLeader);
      this.#lastAssigned = partitions;
      this.#assignedGeneration = generation;
      this.#isStable = true;
      return partitions;
    });
    // The next rebalance assigns the revoked partitions to their new owners (KIP-429).
    const mustJoinAgain = this.#isStable && revoked.length > 0 && this.#protocol === 'cooperative';
    if (mustJoinAgain) this.subscriptionChanged('partitions were revoked');
  }

  #plan(): JoinPlan {
    const { topics, host } = this.#parts;
    const subscription = {
      topics: topics.topics,
      ownedPartitions: this.#protocol === 'cooperative' ? host.assignment() : [],
      generationId: this.#assignedGeneration,
      rackId: this.#config['client.rack'] || null,
    };
    const state = { topics: topics.topics, lastAssigned: this.#lastAssigned, generation: this.#assignedGeneration };
    const protocols = this.#assignors.map((assignor) => ({
      name: assignor.name,
      metadata: encodeSubscription({ ...subscription, userData: assignor.userData?.(structuredClone(state)) ?? null }),
    }));
    return {
      protocols,
      reason: this.#rejoinReason ?? 'the consumer subscribed',
      assign: (name, members) =>
        assignGroup(this.#assignors, name, members, {
          count: (topicNames) => topics.count(topicNames),
          logger: this.#cluster.logger,
        }),
      // Only the leader watches the topics for new partitions.
      resumeLeading: (members) => topics.count(topicsOf(members.map((one) => memberOf(one, this.#cluster.logger)))),
    };
  }

  #rejoinWanted(): Promise<void> {
    const { signal } = this.#parts;
    if (this.#rejoinReason !== undefined || signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        signal.removeEventListener('abort', done);
        this.#onRejoinWanted = undefined;
        resolve();
      };
      this.#onRejoinWanted = done;
      signal.addEventListener('abort', done, { once: true });
    });
  }
}
