import { AssertionError } from '@naru/runtime';

/**
 * The states of a job, which is one offset in one share group.
 *
 * ```text
 * undelivered ──► acquired ──────────────────────────► finished
 *                  ▲  │  └──► awaiting-letter ──┐
 *                  │  ├─────────────────────────┴────► dead
 *                  │  ├──► delayed                      │
 *                  │  ▼       │                         ▼
 *        suspect, available ◄─┴──────────────────── requeued
 * ```
 */
export type JobState = 'undelivered' | RangeState | 'finished' | 'dead' | 'requeued';

/** The states of the jobs that `ShareState` keeps as ranges. */
export type RangeState =
  | 'available'
  /** Available, but delivered apart from other jobs, because it may have crashed a member. */
  | 'suspect'
  /** Available or a suspect, but behind other jobs of its key. */
  | 'blocked'
  | 'acquired'
  | 'delayed'
  /** Rejected or exhausted. A broker or a worker has yet to write its dead letter. */
  | 'awaiting-letter';

interface Transition {
  readonly from: readonly JobState[];
  readonly to: readonly JobState[];
}

const due = ['available', 'suspect', 'awaiting-letter'] as const;

/** Only an acceptance or the absence of its record finishes a job (Q1), and nothing follows that (Q2). */
const transitions = {
  /** Neither a locked job (Q3) nor a delayed one (Q4) can be acquired. */
  acquire: { from: ['undelivered', ...due], to: ['acquired'] },
  renew: { from: ['acquired'], to: ['acquired'] },
  isolate: { from: ['acquired'], to: ['acquired'] },
  accept: { from: ['acquired'], to: ['finished'] },
  gap: { from: ['acquired'], to: ['finished'] },
  return: { from: ['acquired'], to: due },
  postpone: { from: ['acquired'], to: ['delayed', 'available', 'awaiting-letter'] },
  release: { from: ['acquired'], to: ['delayed', 'available', 'awaiting-letter', 'dead'] },
  reject: { from: ['acquired'], to: ['awaiting-letter', 'dead'] },
  deadLettered: { from: ['acquired'], to: ['dead'] },
  /** The lock has expired, or its session has ended. */
  abandon: { from: ['acquired'], to: [...due, 'dead'] },
  endDelay: { from: ['delayed'], to: due },
  /** The delivery limit decides which jobs are suspects. */
  configure: { from: ['available', 'suspect'], to: ['available', 'suspect'] },
  unblock: { from: ['blocked'], to: ['available', 'suspect'] },
  /** The broker has written the letter, or the group no longer has a dead-letter topic. */
  endLetter: { from: ['awaiting-letter'], to: ['dead'] },
  /** The log has no deliverable record at the offset. */
  skip: { from: ['undelivered', 'delayed', 'blocked', ...due], to: ['finished'] },
  /** After an unclean election, the offset belongs to another record. */
  rewind: { from: ['delayed', 'blocked', ...due], to: ['undelivered'] },
  retry: { from: ['dead'], to: ['requeued'] },
  admit: { from: ['requeued'], to: ['available'] },
} as const satisfies Record<string, Transition>;

export type JobEvent = keyof typeof transitions;

export function assertTransition(event: JobEvent, from: JobState, to: JobState): void {
  const allowed: Transition = transitions[event];
  if (allowed.from.includes(from) && allowed.to.includes(to)) return;
  throw new AssertionError(`the event ${event} cannot change a job from ${from} to ${to}`);
}
