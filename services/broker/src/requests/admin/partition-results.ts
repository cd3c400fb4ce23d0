import { errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';

/** The result is a success if `refused` is undefined. */
export function partitionResult(
  { topic, partition }: { readonly topic: string; readonly partition: number },
  refused: { readonly error: KafkaErrorName; readonly message: string } | undefined,
): broker.PartitionResult {
  return {
    topic,
    partition,
    errorCode: errorCodes[refused?.error ?? 'NONE'],
    errorMessage: refused?.message ?? '',
  };
}

export function isNotControllerFor(response: { readonly partitions: readonly broker.PartitionResult[] }): boolean {
  return response.partitions.some((result) => result.errorCode === errorCodes.NOT_CONTROLLER);
}
