import type { Consumer, ConsumerRecord, OffsetToCommit } from '@naru/client';
import { partitionName } from './partitions.ts';

/**
 * The offsets to commit for the records that were processed. The position of the consumer may be ahead of them, because
 * a poll can return more records than `--max-messages` allows (Kafka: resetUnconsumedOffsets).
 */
export class ConsumedOffsets {
  readonly #next = new Map<string, OffsetToCommit>();

  add({ topic, partition, offset, leaderEpoch }: ConsumerRecord<unknown, unknown>): void {
    this.#next.set(partitionName({ topic, partition }), { topic, partition, offset: offset + 1n, leaderEpoch });
  }

  /**
   * Commits the partitions that are still assigned. The offsets of revoked partitions were committed during the
   * rebalance.
   */
  async commit(consumer: Consumer): Promise<void> {
    const assigned = new Set(consumer.assignment().map(partitionName));
    await consumer.commitSync([...this.#next].filter(([key]) => assigned.has(key)).map(([, offset]) => offset));
  }
}
