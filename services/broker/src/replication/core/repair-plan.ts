/** The segment to which the damage of a log is confined. */
export interface DamagedSegment {
  readonly isFirst: boolean;
  /** No later segment has batches. */
  readonly isLast: boolean;
  /** The first segments of the log are missing. */
  readonly isLostStart: boolean;
  /** Compaction may have removed a tombstone or a transaction marker in this segment or after it. */
  readonly hasRemovalsAhead: boolean;
  /** Its batches may belong to another log. */
  readonly isForeign?: boolean;
}

export interface RepairFacts {
  /** The replica follows a leader that has every acknowledged record, or has won an election of this kind. */
  readonly role: 'follower' | 'compared' | 'uncompared' | 'unclean';
  /** The damage lies beyond the recovery point. */
  readonly isTorn: boolean;
  /** Nothing vouches for the segments. */
  readonly isStateLost?: boolean;
  readonly isOnlyReplica: boolean;
  /** Undefined if the damage is not confined to a segment, or if the repair of single segments has failed. */
  readonly segment: DamagedSegment | undefined;
}

/**
 * These steps replace one segment. The whole log is then verified, and further damage gets a new plan.
 * - `fetch-segment`: with the leader's batches.
 * - `drop-segment`: with nothing, because replication fetches the end of the log.
 * - `salvage`: with its intact batches.
 *
 * `rebuild-state` accepts the segments as they are. Any damage in them then gets a new plan.
 *
 * These steps end the repair.
 * - `truncate`: removes the records from the damage on, after copying them aside if the disk has room.
 * - `quarantine-end`: the same, but never without the copy.
 * - `replace-log`: starts again with an empty log.
 */
export type RepairPlan =
  | 'fetch-segment'
  | 'drop-segment'
  | 'salvage'
  | 'rebuild-state'
  | 'truncate'
  | 'quarantine-end'
  | 'replace-log';

/** Row 57. Unless another log is known to have every acknowledged record, no byte is discarded. */
export function planRepair({ role, isTorn, isStateLost, isOnlyReplica, segment }: RepairFacts): RepairPlan {
  switch (role) {
    case 'follower':
      if (isTorn) return 'truncate';
      // Either log may lack a tombstone or a marker whose records the other one still has (row 69).
      if (segment === undefined || segment.hasRemovalsAhead) return 'replace-log';
      if (!segment.isLast) return 'fetch-segment';
      return segment.isFirst ? 'replace-log' : 'drop-segment';
    case 'compared':
      return 'truncate';
    case 'uncompared':
      return 'quarantine-end';
    case 'unclean':
      if (isStateLost) return 'rebuild-state';
      if (segment?.isForeign) return 'quarantine-end';
      // A returning replica would not notice an empty batch in place of its records.
      return segment !== undefined && (segment.isLostStart || isOnlyReplica) ? 'salvage' : 'quarantine-end';
  }
}
