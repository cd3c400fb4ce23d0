import type { LogParts } from './log-parts.ts';
import type { Segment } from './segment/segment.ts';
import { fitState } from './segment/segment-list.ts';
import type { CleanedSegment } from './segment/segment-swap.ts';
import { ignoreFullDisk } from './shortage.ts';

/**
 * The transaction markers and tombstones that a cleaning removed after their delete horizon. A replica that has not
 * fetched them yet will never receive them.
 */
export interface Removals {
  /** Offsets of the transaction markers. */
  readonly markers: ReadonlySet<number>;
  /** The end of the cleaned part if a marker or a tombstone was removed, otherwise 0. */
  readonly below: number;
}

/**
 * Applies the two cleanup policies to the files of a log: deletes the oldest records, and replaces segments with a
 * compacted segment. Runs only while no sync or truncation is in progress.
 */
export class LogCleanup {
  readonly #parts: LogParts;

  constructor(parts: LogParts) {
    this.#parts = parts;
  }

  /** See `SegmentLifecycle.deleteRecordsBefore`. The files are removed after `delayMs`. */
  async deleteBefore(offset: number, delayMs: number): Promise<void> {
    const { bounds, health, tail, leaderEpochs, producers, state } = this.#parts;
    health.assertReadable();
    const target = Math.min(offset, bounds.writtenOffset);
    if (target <= bounds.logStartOffset) return;
    // Recovery completes a deletion that the state records, so the snapshots come first (row 41).
    await ignoreFullDisk(producers.persist());
    try {
      state.write({ startOffset: target });
    } catch (error) {
      throw health.appendFailed(error);
    }
    await state.sync();
    bounds.logStartOffset = target;
    bounds.onStartAdvanced?.();
    tail.dropBelow(target);
    leaderEpochs.truncateFromStart(target);
    await this.deleteSegments(delayMs);
  }

  /** Deletes the sealed segments below the log start offset. */
  async deleteSegments(delayMs: number): Promise<void> {
    const { bounds, health, producers, segments, aborted, state } = this.#parts;
    health.assertReadable();
    const target = bounds.logStartOffset;
    // Producer state outlives the deleted batches (row 41), so it must be on disk before they are deleted, unless the
    // disk is full.
    await ignoreFullDisk(producers.persist());
    await segments.deleteBelow(target, delayMs);
    const { baseOffset } = segments.holding(target);
    await producers.removeBelow(baseOffset);
    await aborted.removeBelow(baseOffset);
    fitState(state, segments.snapshot());
  }

  /** See `SegmentLifecycle.replaceSegments`. */
  async replace(
    old: readonly Segment[],
    cleaned: CleanedSegment,
    { markers: removedMarkers, below }: Removals,
    delayMs: number,
  ): Promise<boolean> {
    const { bounds, tail, producers, segments, aborted, state, endLease } = this.#parts;
    if (removedMarkers.size > 0 && !(await producers.forgetBefore(cleaned.nextOffset, bounds.logEndOffset))) {
      return false;
    }
    const transactions = await aborted.takeFrom(old);
    // Followers must learn of the removals even after a crash (row 69).
    const removedBelow = (): number => Math.max(below, state.facts.removedBelow ?? 0);
    const segment = await cleaned.takePlaceOf(old, (change) => endLease({ ...change, removedBelow: removedBelow() }));
    if (segment === undefined) return false;
    segments.replace(old, segment, delayMs);
    const kept = transactions.filter(({ markerOffset }) => !removedMarkers.has(markerOffset));
    aborted.replaced(segment, kept);
    // Records that the cleaner removed must not be served from memory either.
    tail.dropBelow(segment.nextOffset);
    await producers.removeBetween(segment.baseOffset, segment.nextOffset);
    return true;
  }
}
