/**
 * The lag of a group in a partition: the offsets that it can still read. Deleted offsets are a loss and not a lag.
 * Returns undefined for a negative offset, which clients treat as no offset.
 */
export function lagOf(committedOffset: number, logStartOffset: number, highWatermark: number): number | undefined {
  return committedOffset < 0 ? undefined : Math.max(0, highWatermark - Math.max(committedOffset, logStartOffset));
}
