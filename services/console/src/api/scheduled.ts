import type { Content } from './records.ts';

/** An element of `GET scheduled`. A topic with losses may have been deleted. */
export interface ScheduledTopicView {
  readonly topic: string;
  readonly waiting: number;
  readonly overdue: number;
  readonly lost: number;
  readonly nextDueMs: number | null;
  /** Why records are lost or overdue, or an empty string. */
  readonly cause: string;
  readonly isDeleted: boolean;
}

/** `GET topics/TOPIC/scheduled?after=CURSOR`, or `?id=ID` for one record. */
export interface ScheduledPage {
  readonly records: readonly ScheduledView[];
  /** The cursor of the next page, or null on the last one. */
  readonly next: string | null;
}

export interface ScheduledView {
  readonly id: string;
  readonly partition: number;
  readonly dueMs: number;
  /** The interval or cron expression, or null for a single record. */
  readonly repeats: string | null;
  readonly failure: string | null;
  /** The beginning of the value. */
  readonly value: Content | null;
}
