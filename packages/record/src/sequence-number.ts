/** Sequence numbers of idempotent producers wrap within 31 bits: 2147483647 is followed by 0. */
export const sequenceMax = 0x7fff_ffff;
/** A sequence number is earlier than another if it precedes it by less than half of the number range. */
const earlierDistanceMax = 2 ** 30;

/** The sequence number `count` records later; `count` may be negative. */
export function sequenceAfter(sequence: number, count: number): number {
  return (sequence + count) & sequenceMax;
}

/** Number of records from `from` to `to`. */
export function sequenceDistance(from: number, to: number): number {
  return (to - from) & sequenceMax;
}

/** Whether `sequence` is equal to or earlier than `other`. */
export function isSequenceUpTo(sequence: number, other: number): boolean {
  return sequenceDistance(sequence, other) < earlierDistanceMax;
}
