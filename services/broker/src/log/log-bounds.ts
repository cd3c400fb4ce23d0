/**
 * The offsets that delimit a log. Neither `logStartOffset` nor `flushedOffset` is above `logEndOffset` (L3). All parts
 * of a log share one object, which only these classes change:
 *
 * - `PartitionLog` advances `logEndOffset` after an append.
 * - `LogDurability` sets `flushedOffset` and `syncedOffset` after recovery and after a sync.
 * - `JournalLease` advances `flushedOffset` after a sync of the journal.
 * - `LogCleanup` advances `logStartOffset` when it deletes records.
 * - `LogTruncation` sets all fields, while no append or sync is in progress.
 */
export interface LogBounds {
  logStartOffset: number;
  /** Called when `LogCleanup` has advanced `logStartOffset`. */
  onStartAdvanced?: () => void;
  logEndOffset: number;
  /** Everything below this offset is durable, in the segments or in the journal. */
  flushedOffset: number;
  /** Everything below this offset is durable in the segments. It is never above `flushedOffset`. */
  syncedOffset: number;
  /**
   * The number of truncations so far. A read that started before the latest truncation may have returned records that
   * are no longer in the log.
   */
  truncations: number;
}
