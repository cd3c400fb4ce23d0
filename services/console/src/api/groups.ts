import type { LagTrend } from './history.ts';

/** `GET groups`, and `GET topics/:topic/groups`, in which the lag covers only that topic. */
export interface GroupPage {
  readonly total: number;
  readonly groups: readonly GroupSummary[];
}

export interface GroupSummary {
  readonly id: string;
  readonly state: string;
  readonly type: string;
  /** Null if it was not requested. */
  readonly members: number | null;
  /** Null if it was not requested, or if the group has no committed offsets. */
  readonly lag: number | null;
  /** Set if the lag omits a partition that has no leader, or that has records but no committed offset. */
  readonly isLagPartial?: true;
  /** Absent until the lag has been sampled twice. */
  readonly trend?: LagTrend | undefined;
}

export interface GroupDetail {
  readonly id: string;
  readonly state: string;
  readonly assignor: string;
  readonly coordinator: number;
  /** Null if the group has no committed offsets. */
  readonly lag: number | null;
  readonly isLagPartial?: true;
  /** Absent until the lag has been sampled twice. */
  readonly trend?: LagTrend | undefined;
  readonly members: readonly GroupMember[];
  readonly offsets: readonly GroupPosition[];
  /** Set for a share group. */
  readonly share?: {
    /** Null if the group's settings name none, and absent if the user may not know. */
    readonly deadLetterTopic?: { readonly name: string; readonly exists: boolean } | null;
  };
}

export interface GroupMember {
  readonly id: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly partitions: number;
}

export interface GroupPosition {
  readonly topic: string;
  readonly partition: number;
  /** Null if no offset is committed. For a share group, this is the start offset. */
  readonly committed: number | null;
  readonly endOffset: number | null;
  readonly lag: number | null;
  /** The member that reads the partition. Always null in a share group. */
  readonly memberId: string | null;
  /** Set for a share group if the lag is known. */
  readonly counts?: QueueCounts;
}

export interface QueueCounts {
  readonly waiting: number;
  readonly running: number;
  readonly delayed: number;
  /** Rejected or exhausted since the last reset. */
  readonly dead: number;
  /** The dead records whose letters have not been written yet. They are part of the lag. */
  readonly awaitingDeadLetter: number;
}
