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
      if (replicas < Math.min(wanted, brokers.length))
        logger.warn({ topic: name, replicas, wanted }, 'the schemas have too few replicas');
      return { clusterId, deleteRetentionMs: Number(settings.get('delete.retention.ms')) };
    } catch (error) {
      if (!(error instanceof UnknownTopicOrPartitionError)) throw error;
    }
    const replicationFactor = await factorFor(admin, name, wanted, brokers.length);
    const configs = {
      'cleanup.policy': 'compact',
      ...(replicationFactor !== undefined && { 'min.insync.replicas': replicationFactor >= 3 ? '2' : '1' }),
      'unclean.leader.election.enable': 'false',
    };
    await admin.createTopics([{ name, partitions: 1, replicationFactor, configs }], { ifNotExists: true }).orThrow();
  }
}

/**
 * While brokers are missing, the factor is left to the cluster, so that the topic gains replicas as they join. The
 * default of Apache Kafka can be lower than the number of brokers, and is then not used.
 */
async function factorFor(admin: Admin, name: string, wanted: number, brokers: number): Promise<number | undefined> {
  if (brokers >= Math.min(wanted, 3) || wanted < 3) return Math.min(wanted, brokers);
  const trial = admin.createTopics([{ name, partitions: 1 }], { validateOnly: true });
  const [byDefault] = await trial.orThrow().catch(() => []);
  return (byDefault?.replicationFactor ?? 0) >= brokers ? undefined : brokers;
}
