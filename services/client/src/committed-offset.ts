import type { groups } from '@naru/rpc';
import { IllegalStateError } from './errors.ts';
import type { TopicPartition } from './topic-partition.ts';

/** An offset to commit, which is the offset of the next record to read. */
export interface OffsetToCommit extends TopicPartition {
  readonly offset: bigint | number;
  /**
   * Leader epoch of the last processed record, by which a truncated log is detected (KIP-320); undefined when unknown.
   */
  readonly leaderEpoch?: number | undefined;
  readonly metadata?: string | undefined;
}

/** A group's committed offset of a partition. `offset` is undefined when there is none. */
export interface CommittedOffset extends TopicPartition {
  readonly offset: bigint | undefined;
  readonly leaderEpoch: number | undefined;
  readonly metadata: string;
}

/** Throws `IllegalStateError` for an invalid offset or partition. */
export function wireOffset(given: OffsetToCommit): groups.CommittedOffset {
  const { topic, partition, leaderEpoch, metadata } = given;
  const offset = Number(given.offset);
  if (!Number.isSafeInteger(offset) || offset < 0) {
    throw new IllegalStateError(`${given.offset} is not an offset`, { topic, partition });
  }
  if (!Number.isSafeInteger(partition) || partition < 0) {
    throw new IllegalStateError(`${partition} is not a partition`, { topic });
  }
  return { topic, partition, offset, leaderEpoch: leaderEpoch ?? -1, metadata: metadata ?? '' };
}
