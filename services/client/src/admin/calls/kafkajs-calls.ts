import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import type { PartitionAt, PartitionRange, TopicDescription, TopicOffsets } from '../admin-results.ts';

/** The calls of `Admin` with the names of KafkaJS. They throw the first error, and their offsets are bigints. */
export abstract class KafkaJsCalls {
  /** Describes topics with their partitions. Without `topics`, describes all topics except internal topics. */
  fetchTopicMetadata(
    request: { readonly topics?: readonly string[] | undefined } = {},
    options: AdminCallOptions = {},
  ): Promise<{ readonly topics: readonly TopicDescription[] }> {
    const { kafkaJsAdmin, calls } = partsOf(this);
    return kafkaJsAdmin.fetchTopicMetadata(request, calls.shared('fetchTopicMetadata', options));
  }

  /** Returns the first and the end offset of each partition of a topic. Throws `UnknownTopicOrPartitionError`. */
  fetchTopicOffsets(topic: string, options: AdminCallOptions = {}): Promise<PartitionRange[]> {
    const { kafkaJsAdmin, calls } = partsOf(this);
    return kafkaJsAdmin.fetchTopicOffsets(topic, calls.shared('fetchTopicOffsets', options));
  }

  /**
   * Returns for each partition the offset of the first record whose timestamp is at or after `timestamp` (milliseconds
   * since the epoch), or the end offset where there is none.
   */
  fetchTopicOffsetsByTimestamp(
    topic: string,
    timestamp: number,
    options: AdminCallOptions = {},
  ): Promise<PartitionAt[]> {
    const { kafkaJsAdmin, calls } = partsOf(this);
    return kafkaJsAdmin.fetchTopicOffsetsByTimestamp(
      topic,
      timestamp,
      calls.shared('fetchTopicOffsetsByTimestamp', options),
    );
  }

  /**
   * Returns a group's committed offsets by topic, for all partitions of `topics`. Without `topics`, returns every
   * partition that has a committed offset.
   */
  fetchOffsets(
    request: { readonly groupId: string; readonly topics?: readonly string[] | undefined },
    options: AdminCallOptions = {},
  ): Promise<TopicOffsets[]> {
    const { kafkaJsAdmin, calls } = partsOf(this);
    return kafkaJsAdmin.fetchOffsets(request, calls.shared('fetchOffsets', options));
  }

  /** Commits offsets for a group, which must have no members. */
  setOffsets(
    request: {
      readonly groupId: string;
      readonly topic: string;
      readonly partitions: readonly { readonly partition: number; readonly offset: bigint | number | string }[];
    },
    options: AdminCallOptions = {},
  ): Promise<void> {
    const { kafkaJsAdmin, calls } = partsOf(this);
    return kafkaJsAdmin.setOffsets(request, calls.shared('setOffsets', options));
  }

  /**
   * Resets a group's committed offsets of a topic to the end offsets, or with `earliest` to the start offsets. The
   * group must have no members.
   */
  resetOffsets(
    request: { readonly groupId: string; readonly topic: string; readonly earliest?: boolean | undefined },
    options: AdminCallOptions = {},
  ): Promise<void> {
    const { kafkaJsAdmin, calls } = partsOf(this);
    return kafkaJsAdmin.resetOffsets(request, calls.shared('resetOffsets', options));
  }
}
