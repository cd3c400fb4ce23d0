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
 * The administration client. A call for several topics or resources resolves with one outcome for each of them, and
 * rejects if any of them failed. `await admin.createTopics(topics).settled()` returns the failed outcomes too.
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
    await partsOf(this).cluster.close();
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
