import { sleep } from '@naru/runtime';
import type { Cluster } from '../../cluster/cluster.ts';
import type { ConsumerConfig } from '../../config.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import type { StreamsAssignment, StreamsProtocol } from './application-member.ts';
import { ChangeFlag } from './change-flag.ts';
import type { RebalancerParts } from './classic-rebalancer.ts';
import type { Rebalancer } from './group-host.ts';
import { without } from './handover.ts';
import { ServerAssignedMembership } from './server-assigned-membership.ts';
import { StreamsHeartbeats, splitTaskId } from './streams-heartbeats.ts';

/** The backoff before the member checks again for partitions that are not yet in its metadata. */
const metadataPauseMs = 200;
const problem = 'streams-status';

/**
 * A member that uses the protocol of KIP-1071. The coordinator assigns tasks, and the consumer reads the partitions of
 * the active tasks. A task is reported as closed only after the listener has returned.
 */
export class StreamsRebalancer implements Rebalancer {
  readonly membership: ServerAssignedMembership;
  readonly #cluster: Cluster;
  readonly #member: StreamsProtocol;
  readonly #parts: RebalancerParts;
  readonly #heartbeats: StreamsHeartbeats;
  readonly #change = new ChangeFlag();
  /** The application's assignment. While the listener runs, the list also contains the previous assignment. */
  #held: readonly StreamsAssignment[] = [];
  #isStable = false;

  constructor(cluster: Cluster, config: ConsumerConfig, member: StreamsProtocol, parts: RebalancerParts) {
    this.#cluster = cluster;
    this.#member = member;
    this.#parts = parts;
    this.#heartbeats = new StreamsHeartbeats(parts.link, member, () => this.#held);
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
    const { host, handover, signal } = this.#parts;
    this.#isStable = false;
    if (membership.isLost) {
      await handover.removeLost();
      this.#held = [];
    }
    if (membership.fatal !== undefined) throw membership.fatal;
    await membership.join();
    this.#change.clear();
    const { target } = this.#heartbeats;
    this.#reportStatus(target);
    await handover.revoke(
      without(
        host.assignment(),
        target.active.flatMap((id) => this.#inputsOf(id)),
      ),
    );
    const partitions = await this.#existingInputs(target);
    if (partitions === undefined) return sleep(this.#cluster.runtime.timers, metadataPauseMs, signal);
    await this.#assign(target, partitions);
    if (!membership.isLost) await this.#change.raised(signal);
  }

  async #assign(target: StreamsAssignment, partitions: readonly TopicPartition[]): Promise<void> {
    await this.#parts.handover.assign(() => {
      // Tasks of an older target may have been reported as closed already.
      if (target !== this.#heartbeats.target) return undefined;
      this.#held = [...this.#held, target];
      this.#isStable = true;
      this.#member.onAssignment(target);
      return partitions;
    });
    if (!this.#isStable) return;
    const hasClosed = (role: 'active' | 'standby'): boolean =>
      this.#held.some((held) => held[role].some((id) => !target[role].includes(id)));
    const areOthersWaiting = hasClosed('active') || hasClosed('standby');
    this.#held = [target];
    if (areOthersWaiting) this.membership.requestHeartbeat();
  }

  /** Returns the task's partition in each of its topics. A smaller topic may lack that partition. */
  #inputsOf(taskId: string): TopicPartition[] {
    const { subtopologyId, partition } = splitTaskId(taskId);
    return this.#member.subtopologies
      .filter((one) => one.subtopologyId === subtopologyId)
      .flatMap((one) => [...one.sourceTopics, ...one.repartitionSourceTopics.map(({ name }) => name)])
      .map((topic) => ({ topic, partition }));
  }

  /** Returns undefined while the metadata lacks a topic, because a task must not start with only some of its inputs. */
  async #existingInputs({ active }: StreamsAssignment): Promise<TopicPartition[] | undefined> {
    if (active.length === 0) return [];
    const { topics } = this.#parts;
    const counts = await topics.count(topics.topics);
    // A smaller topic may grow without changing the tasks, so every member watches the topics.
    topics.watch(true);
    const inputs = active.map((id) => this.#inputsOf(id).filter((one) => one.partition < (counts.get(one.topic) ?? 0)));
    const isKnown = counts.size === topics.topics.length && inputs.every((ofTask) => ofTask.length > 0);
    return isKnown ? inputs.flat() : undefined;
  }

  #reportStatus({ status: { ASSIGNMENT_DELAYED: _, ...status } }: StreamsAssignment): void {
    const text = Object.values(status).join(' ');
    if (text === '') this.#cluster.problems.clear(problem);
    else this.#cluster.problems.report(problem, () => text, { expiryMs: Number.POSITIVE_INFINITY });
  }

  #changed(): void {
    this.#change.raise();
    this.#parts.host.wake();
  }
}
