import type { activity } from '@naru/rpc';
import type { LossValue } from '../records/loss-record.ts';
import type { ShareValue } from '../records/share-group-records.ts';

/** The time that members have to commit the records which they fetched before the deletion. */
const commitWaitMs = 30_000;

export const noLoss: LossValue = {
  lost: 0,
  lostMs: 0,
  discarded: 0,
  discardedMs: 0,
  countedBelow: 0,
  headEpoch: 0,
  headLost: 0,
  headDiscarded: 0,
};

/** Offsets that a group had not committed when their deletion was recorded. */
export interface OvertakenSpan {
  from: number;
  /** Exclusive. */
  to: number;
  /** The monotonic time at which the span was noted, or of the last commit within the span. */
  sinceMs: number;
  /**
   * What the group was doing at that time. A `reading` group may hold the records in memory. A group that was `reset`
   * to offsets that were already deleted has lost nothing.
   */
  readonly activity: 'reading' | 'stopped' | 'reset';
}

interface Reader {
  readonly committedOffset: number;
  readonly isReading: boolean;
}

/** Returns the number of lost records in the deleted part of a span, or undefined while that is undecided. */
export function lostIn(
  span: OvertakenSpan,
  { endOffset, records, missed }: activity.DeletedCount,
  { committedOffset, isReading }: Reader,
  nowMs: number,
): number | undefined {
  if (span.activity === 'reset') return 0;
  if (span.activity === 'stopped') return records;
  // The commit alone does not show whether the member has processed the records or has reset its position.
  if (committedOffset >= endOffset) return missed;
  return missed === records || !isReading || nowMs - span.sinceMs >= commitWaitMs ? records : undefined;
}

/** Without a survey, a single offset is most likely the marker after the last transaction that the group has read. */
export function estimatedRecords(offsets: number): number {
  return offsets === 1 ? 0 : offsets;
}

/** Adds the changes in the counts of a share group's head. Returns `before` itself if there are none. */
export function withHead(before: LossValue, head: ShareValue<'share-head'>, wallMs: number): LossValue {
  // A reset of the group starts the counts of its head again.
  const counted = before.headEpoch === head.stateEpoch ? before : noLoss;
  const lost = Math.max(0, head.lost - counted.headLost);
  const discarded = head.discarded - counted.headDiscarded;
  if (lost === 0 && discarded === 0) return before;
  return {
    ...withLost(before, lost, wallMs),
    discarded: Math.max(0, before.discarded + discarded),
    discardedMs: discarded > 0 ? wallMs : before.discardedMs,
    headEpoch: head.stateEpoch,
    headLost: head.lost,
    headDiscarded: head.discarded,
  };
}

/** Continues the counts with the head of a reset, whose dead jobs have been counted. `requeued` others run again. */
export function withReset(before: LossValue, head: ShareValue<'share-head'>, requeued: number): LossValue {
  const discarded = Math.max(0, before.discarded - requeued);
  return { ...before, discarded, headEpoch: head.stateEpoch, headLost: head.lost, headDiscarded: head.discarded };
}

export function withLost(before: LossValue, count: number, wallMs: number): LossValue {
  return count === 0 ? before : { ...before, lost: before.lost + count, lostMs: wallMs };
}
