import { type Admin, type TopicDescription, UnknownTopicOrPartitionError } from '@naru/client';
import { ConfigError } from '@naru/config';
import type { Logger } from '@naru/observability';
import type { RegistryConfig } from './settings.ts';

export interface TopicFacts {
  readonly clusterId: string;
  /** How long compaction keeps a tombstone. */
  readonly deleteRetentionMs: number;
}

/** Creates the topic of the schemas if it is missing, and verifies that it keeps all schemas in one order. */
export async function prepareTopic(
  admin: Admin,
  values: RegistryConfig['values'],
  logger: Logger,
): Promise<TopicFacts> {
  const { 'kafkastore.topic': name, 'kafkastore.topic.replication.factor': wanted } = values;
  const { clusterId, brokers } = await admin.describeCluster();
  const unusable = (problem: string): Error => new ConfigError('kafkastore.topic', `the topic ${name} ${problem}`);
  // A broker may learn of the new topic after the controller has responded.
  for (;;) {
    try {
      const [topic] = await admin.describeTopics([name]).orThrow();
      const [config] = await admin.describeConfigs([{ type: 'topic', name }]).orThrow();
      const settings = new Map(config!.entries.map((entry) => [entry.name, entry.value]));
      const { partitions } = topic as TopicDescription;
      if (partitions.length !== 1) throw unusable("must have one partition: set 'kafkastore.topic' to another");
      if (settings.get('cleanup.policy') !== 'compact')
        throw unusable('would lose schemas: set cleanup.policy=compact');
      const replicas = partitions[0]!.replicas.length;
      if (replicas < wanted) logger.warn({ topic: name, replicas, wanted }, 'the schemas have too few replicas');
      return { clusterId, deleteRetentionMs: Number(settings.get('delete.retention.ms')) };
    } catch (error) {
      if (!(error instanceof UnknownTopicOrPartitionError)) throw error;
    }
    const replicationFactor = Math.min(wanted, brokers.length);
    const configs = {
      'cleanup.policy': 'compact',
      'min.insync.replicas': replicationFactor >= 3 ? '2' : '1',
      'unclean.leader.election.enable': 'false',
    };
    await admin.createTopics([{ name, partitions: 1, replicationFactor, configs }], { ifNotExists: true }).orThrow();
  }
}
