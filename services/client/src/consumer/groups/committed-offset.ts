import type { TopicPartition } from '../../topic-partition.ts';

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
