import { assert } from '@naru/runtime';
import type { SegmentList } from './segment/segment-list.ts';

/**
 * The offsets that delimit a log: synced ≤ flushed ≤ written ≤ log end, and log start ≤ written (L3). All parts of a
 * log share one object, which only these classes change:
 *
 * - `PartitionLog` advances `logEndOffset` after an append.
 * - `LogDurability` sets `flushedOffset` and `syncedOffset` after recovery and after a sync.
 * - `JournalLease` advances `flushedOffset` after a sync of the journal.
 * - `LogCleanup` advances `logStartOffset` when it deletes records.
 * - `LogTruncation` sets all fields, while no append or sync is in progress.
 */
export class LogBounds {
  logStartOffset: number;
  /** Called when `LogCleanup` has advanced `logStartOffset`. */
  onStartAdvanced?: () => void;
  logEndOffset: number;
  /** Everything below this offset is durable, in the segments or in the journal. */
  flushedOffset = 0;
  /** Everything below this offset is durable in the segments. */
  syncedOffset = 0;
  /**
   * The number of truncations so far. A read that started before the latest truncation may have returned records that
   * are no longer in the log.
   */
  truncations = 0;
  readonly #segments: SegmentList;

  constructor(segments: SegmentList, logStartOffset: number, logEndOffset: number) {
    this.#segments = segments;
    this.logStartOffset = logStartOffset;
    this.logEndOffset = logEndOffset;
  }

  /** Everything below this offset is in the segment files and survives a killed process. Later appends are deferred. */
  get writtenOffset(): number {
    return Math.min(this.#segments.deferredOffset ?? this.logEndOffset, this.logEndOffset);
  }

  /** Called after a sync of the segments or of the journal. */
  flushedTo(offset: number): void {
    this.flushedOffset = Math.max(this.flushedOffset, offset);
    const { syncedOffset, flushedOffset, writtenOffset } = this;
    assert(syncedOffset <= flushedOffset && flushedOffset <= writtenOffset, 'synced ≤ flushed ≤ written ≤ end (L3)');
  }
}
