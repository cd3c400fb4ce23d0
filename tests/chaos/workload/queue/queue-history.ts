import type { Job } from './jobs.ts';

/** A step of one delivery. The handler reports the first two, and `onSettled` the others. */
export interface JobEvent {
  readonly step: 'started' | 'completed' | 'accepted' | 'released' | 'rejected' | 'unconfirmed';
  readonly job: Job;
  /** Such as `jobs-0`. */
  readonly partition: string;
  readonly attempt: number;
  /** Each process has a new name. */
  readonly worker: string;
  readonly atMs: number;
}

/** What a consumer with `read_committed` finds at the end of a run. */
export interface QueueRecords {
  readonly jobs: readonly Job[];
  readonly letters: readonly Job[];
}

/**
 * A time in which a delivery may be outdated without the worker's knowledge, because the worker is frozen or the
 * partition's previous leader is still running.
 */
export interface Overlap {
  /** A worker or a partition. */
  readonly of: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface QueueHistory {
  /** In the order of time. */
  readonly events: readonly JobEvent[];
  /** Undefined if they could not be read. */
  readonly records: QueueRecords | undefined;
  readonly overlaps: readonly Overlap[];
  /** The number of worker processes that the harness has killed. */
  readonly kills: number;
}
