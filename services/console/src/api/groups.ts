import type { LagTrend } from './history.ts';
import type { Content } from './records.ts';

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
  /** Absent if there are none, or if the lag was not requested. */
  readonly losses?: readonly PartitionLoss[];
  /** The dead jobs that can be retried. Absent if there are none, or if the lag was not requested. */
  readonly deadJobs?: number;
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
  readonly losses: readonly PartitionLoss[];
  /** Set for a share group. */
  readonly share?: {
    /** Null if neither the group's settings nor its workers name one, and absent if the user may not know. */
    readonly deadLetterTopic?: { readonly name: string; readonly exists: boolean } | null;
    /** Set if the workers also write letters to another topic. Only these letters have the errors. */
    readonly workersLetterTopic?: string;
    /** Why dead letters cannot be written. */
    readonly deadLetterProblem?: string;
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
  /**
   * Of the dead records, those without a letter, those of them that the limit of dead jobs has removed, and those that
   * can be retried.
   */
  readonly deadJobs?: { readonly discarded: number; readonly evicted: number; readonly retryable: number };
}

export interface QueueCounts {
  readonly waiting: number;
  readonly running: number;
  readonly delayed: number;
  /** Rejected or exhausted, and not retried. */
  readonly dead: number;
  /** The dead records whose letters have not been written yet. They are part of the lag. */
  readonly awaitingDeadLetter: number;
}

/** What a group has lost since its losses were last cleared. */
export interface PartitionLoss {
  readonly topic: string;
  readonly partition: number;
  /** Deleted before the group had processed them. */
  readonly lost: number;
  /** Dead without a letter. */
  readonly discarded: number;
  readonly timeMs: number;
}

export interface JobPlace {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** `GET group/dead-jobs?id=GROUP&after=CURSOR`. `topic` and `since`, in milliseconds, select jobs. */
export interface DeadJobPage {
  readonly jobs: readonly DeadJobView[];
  /** The cursor of the next page, or null on the last one. */
  readonly next: string | null;
}

export interface DeadJobView extends JobPlace {
  readonly cause: 'rejected' | 'exhausted';
  readonly deliveryCount: number;
  readonly diedMs: number;
  readonly hasLetter: boolean;
  /** The beginning of the value. Absent without Read on the topics of the page. */
  readonly value?: Content | null;
}

/** An item of `GET topics/:topic/letters?group=GROUP&jobs=TOPIC:PARTITION:OFFSET@DIED_MS,…`. */
export interface LetterView {
  /** `TOPIC:PARTITION:OFFSET`. */
  readonly job: string;
  /** The place of the letter. */
  readonly partition: number;
  readonly offset: number;
  readonly error: string;
}

/** `GET group/blocked-keys?id=GROUP`. */
export interface BlockedKeysView {
  /** The ten keys with the most waiting jobs. */
  readonly keys: readonly BlockedKeyView[];
  /** The jobs that are known to wait, for all keys. */
  readonly waiting: number;
  /** Null if it is not known whether the group orders its jobs. */
  readonly isOrdered: boolean | null;
  /** Why keys may be missing, and their counts too low. */
  readonly gaps: readonly { readonly reason: 'unread' | 'limit' | 'idle' | 'error'; readonly message: string }[];
}

/** The place, the state and the times are those of the job that blocks the key. */
export interface BlockedKeyView extends JobPlace {
  /** The beginning of the key. If it is absent, `keyProblem` says why. */
  readonly key?: Content;
  readonly keyProblem?: string;
  readonly waiting: number;
  readonly isLowerBound: boolean;
  readonly state: 'ready' | 'running' | 'postponed' | 'awaiting-retry' | 'awaiting-letter' | 'finishing';
  readonly deliveryCount: number;
  readonly memberId: string | null;
  readonly nextAttemptMs: number | null;
  /** Null unless the record could be read. */
  readonly timestampMs: number | null;
}
