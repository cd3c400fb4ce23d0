import type { Cluster } from '../cluster/cluster.ts';
import { attachParts, partsOf } from './admin-parts.ts';
import { BackupCalls } from './calls/backup-calls.ts';
import { ClusterCalls } from './calls/cluster-calls.ts';
import { GroupCalls } from './calls/group-calls.ts';
import { KafkaJsCalls } from './calls/kafkajs-calls.ts';
import { ReplicaCalls } from './calls/replica-calls.ts';
import { ScheduleCalls } from './calls/schedule-calls.ts';
import { SecurityCalls } from './calls/security-calls.ts';
import { ShareGroupCalls } from './calls/share-group-calls.ts';
import { TopicCalls } from './calls/topic-calls.ts';
import { TransactionCalls } from './calls/transaction-calls.ts';
import { Rebalancer } from './rebalance/rebalancer.ts';

/**
 * The administration client. A call for several topics or resources resolves with one outcome for each of them. Check
 * every `error`, or use `await admin.createTopics(topics).orThrow()` to throw the first error. If a change fails and
 * the application does not check the error, the error is logged. An error that affects the whole call, such as an
 * unreachable cluster or a timeout, is thrown.
 */
export class Admin {
  /** Rebalances the cluster, drains brokers and changes replication factors. */
  readonly rebalancer: Rebalancer;

  // Users see one class, but its methods are written in one mixin for each subject.
  static {
    const mixins = [
      TopicCalls,
      ClusterCalls,
      GroupCalls,
      ShareGroupCalls,
      ReplicaCalls,
      SecurityCalls,
      TransactionCalls,
      BackupCalls,
      ScheduleCalls,
      KafkaJsCalls,
    ];
    for (const { prototype } of mixins) {
      const { constructor: _, ...methods }: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(prototype);
      Object.defineProperties(Admin.prototype, methods);
    }
  }

  /** @internal Created by `Client.admin`. */
  constructor(cluster: Cluster) {
    const parts = attachParts(this, cluster);
    this.rebalancer = new Rebalancer(cluster, parts.calls, {
      brokers: parts.clusterAdmin,
      topics: parts.topicAdmin,
      configs: parts.configAdmin,
      logs: parts.logAdmin,
      placement: parts.placementAdmin,
    });
  }

  /** Closes the connections. Pending calls fail. */
  async close(): Promise<void> {
    const { calls, cluster } = partsOf(this);
    calls.close();
    await cluster.close();
  }

  /** Same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

export interface Admin
  extends TopicCalls,
    ClusterCalls,
    GroupCalls,
    ShareGroupCalls,
    ReplicaCalls,
    SecurityCalls,
    TransactionCalls,
    BackupCalls,
    ScheduleCalls,
    KafkaJsCalls {}
