/**
 * A follower reconciles its log with the leader's log by leader epoch, never by high watermark.
 *
 * A follower learns the high watermark one fetch late. Truncating to it loses acknowledged records (row 1, KIP-101
 * scenario 1) or leaves two different records at one offset (row 2, KIP-101 scenario 2). A record is identified by
 * (leader epoch, offset), so two logs that agree on the epoch of their last common offset agree on all earlier records.
 */

/** The highest epoch of a log that is not above the requested epoch, and its end offset (KIP-279). */
export interface EpochEnd {
  readonly epoch: number;
  readonly endOffset: number;
}

/** The end of a follower's log, as sent with each fetch (KIP-595). */
export interface FollowerLogEnd {
  /** The follower's log end offset, which is the next offset that it needs. */
  readonly fetchOffset: number;
  /** The epoch of the follower's last batch, or -1 for an empty log. */
  readonly lastFetchedEpoch: number;
}

/** The leader's own log. */
export interface LeaderLogView {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** Returns undefined if even the oldest epoch of the log is above the requested epoch. */
  endOf(epoch: number): EpochEnd | undefined;
}

export type Reconciliation =
  /** The follower's log is a prefix of the leader's. */
  | { readonly kind: 'consistent' }
  /** The logs diverge. The follower must truncate its log and fetch again. */
  | { readonly kind: 'diverging'; readonly end: EpochEnd }
  /**
   * The leader no longer has, or never had, the records to compare. The follower must restart at the leader's log start
   * offset.
   */
  | { readonly kind: 'out-of-range' };

const consistent: Reconciliation = { kind: 'consistent' };
const outOfRange: Reconciliation = { kind: 'out-of-range' };

/**
 * Runs on the leader. Checks whether the follower's log is a prefix of the leader's log (Kafka: Partition.readRecords).
 */
export function reconcile(follower: FollowerLogEnd, leader: LeaderLogView): Reconciliation {
  if (follower.fetchOffset < leader.logStartOffset) return outOfRange;
  if (follower.lastFetchedEpoch < 0) return follower.fetchOffset > leader.logEndOffset ? outOfRange : consistent;
  const end = leader.endOf(follower.lastFetchedEpoch);
  if (end === undefined) return outOfRange;
  if (end.epoch < follower.lastFetchedEpoch || end.endOffset < follower.fetchOffset) return { kind: 'diverging', end };
  return consistent;
}

/**
 * Runs on the follower. Returns the offset to truncate to after a `diverging` response. `ownEnd` is the end of the
 * follower's highest epoch that is not above the epoch in the response. It is undefined if the follower's whole log is
 * newer, in which case the whole log is truncated.
 *
 * The result is the smaller of the two end offsets. The follower then fetches again (row 3, KIP-279), because after
 * several elections in quick succession, neither log may contain the other's last epoch, and each step only finds the
 * next older epoch to compare.
 */
export function truncationPoint(leaderEnd: EpochEnd, ownEnd: EpochEnd | undefined, ownLogStartOffset: number): number {
  return Math.min(leaderEnd.endOffset, ownEnd?.endOffset ?? ownLogStartOffset);
}
