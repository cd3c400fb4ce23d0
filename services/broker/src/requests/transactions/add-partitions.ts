import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { Sender } from '../../transactions/coordinator/connection-fence.ts';
import type { TransactionTopic } from '../../transactions/core/transaction.ts';
import type { TransactionDependencies } from './transaction-dependencies.ts';

export interface NamedPartitions {
  readonly name: string;
  readonly partitions: readonly number[];
}

/** Undefined when a partition does not exist. */
export function knownTopic(image: MetadataImage, { name, partitions }: NamedPartitions): TransactionTopic | undefined {
  const topic = image.topics.get(name);
  const isKnown = topic !== undefined && partitions.every((partition) => topic.partitions[partition] !== undefined);
  return isKnown ? { name, id: topic.id, partitions } : undefined;
}

/** Registers partitions, as clients do in Kafka's first transaction protocol. */
export async function addPartitions(
  { coordinator }: TransactionDependencies,
  transactionalId: string,
  sender: Sender,
  topics: readonly TransactionTopic[],
): Promise<KafkaErrorName> {
  const { producer } = sender;
  const result = await coordinator.addPartitions(transactionalId, { producer, topics, protocol: 1 }, sender);
  return result === true ? 'NONE' : result.error;
}
