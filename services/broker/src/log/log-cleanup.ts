import { isDiskError } from '@naru/runtime';
import type { LogParts } from './log-parts.ts';
import { type Segment, timeIndexSuffix } from './segment/segment.ts';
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

/** The checkpoints of the data directory that a cleanup updates. See `LogCheckpoints`. */
export interface CleanupCheckpoints {
  logStartMoved(offset: number): Promise<void>;
  marksChanged(): Promise<void>;
}

/**
 * Applies the two cleanup policies to the files of a log: deletes the oldest records, and replaces segments with a
 * compacted segment. Runs only while no sync or truncation is in progress.
 */
export class LogCleanup {
  readonly #parts: LogParts;
  readonly #checkpoints: CleanupCheckpoints;

  constructor(parts: LogParts, checkpoints: CleanupCheckpoints) {
    this.#parts = parts;
    this.#checkpoints = checkpoints;
  }

  /** See `SegmentLifecycle.deleteRecordsBefore`. The files are removed after `delayMs`. */
  async deleteBefore(offset: number, delayMs: number): Promise<void> {
    const { bounds, health, tail, leaderEpochs } = this.#parts;
    health.assertReadable();
    const target = Math.min(offset, bounds.writtenOffset);
    if (target <= bounds.logStartOffset) return;
    await this.#tryToSaveLogStart(target);
    bounds.logStartOffset = target;
    bounds.onStartAdvanced?.();
    tail.dropBelow(target);
    leaderEpochs.truncateFromStart(target);
    // The epoch checkpoint confirms the log start offset if its marker is lost (`logStartOf`).
    await ignoreFullDisk(leaderEpochs.persist());
    await this.deleteSegments(delayMs);
  }

  /** Deletes the sealed segments below the log start offset. */
  async deleteSegments(delayMs: number): Promise<void> {
    const { bounds, health, producers, segments, aborted } = this.#parts;
    health.assertReadable();
    const target = bounds.logStartOffset;
    // Producer state outlives the deleted batches (row 41), so it must be on disk before they are deleted, unless the
    // disk is full.
    await ignoreFullDisk(producers.persist());
    await segments.deleteBelow(target, delayMs);
    const { baseOffset } = segments.holding(target);
    await producers.removeBelow(baseOffset);
    await aborted.removeBelow(baseOffset);
  }

  /** See `SegmentLifecycle.replaceSegments`. */
  async replace(
    old: readonly Segment[],
    cleaned: CleanedSegment,
    { markers: removedMarkers, below }: Removals,
    delayMs: number,
  ): Promise<boolean> {
    const { bounds, tail, producers, segments, aborted, compactionMark } = this.#parts;
    if (removedMarkers.size > 0 && !(await producers.forgetBefore(cleaned.nextOffset, bounds.logEndOffset))) {
      return false;
    }
    if (!(await this.#recordRemovals(below))) return false;
    await this.#parts.endLease();
    const transactions = await aborted.takeFrom(old);
    const segment = await cleaned.takePlaceOf(old);
    segments.replace(old, segment, delayMs);
    const kept = transactions.filter(({ markerOffset }) => !removedMarkers.has(markerOffset));
    aborted.replaced(segment, kept);
    const { baseOffset, nextOffset, sizeBytes } = segment;
    const { recordsCount, offsetsSum } = cleaned;
    compactionMark.record({ baseOffset, nextOffset, sizeBytes, offsetsSum, recordsCount, abortsCount: kept.length });
    // Records that the cleaner removed must not be served from memory either.
    tail.dropBelow(segment.nextOffset);
    await producers.removeBetween(segment.baseOffset, segment.nextOffset);
    await ignoreFullDisk(compactionMark.save());
    return true;
  }

  /**
   * Persists the removals, because followers must learn of them even after a crash (row 69). Returns false if the disk
   * is full.
   */
  async #recordRemovals(below: number): Promise<boolean> {
    const { compactionMark } = this.#parts;
    compactionMark.setNow();
    compactionMark.raise('removedBelow', below);
    await compactionMark.persist();
    try {
      await compactionMark.save();
    } catch (error) {
      if (isDiskError(error, 'full')) return false;
      throw error;
    }
    await this.#checkpoints.marksChanged();
    return true;
  }

  /**
   * Durable when it resolves. The marker file is authoritative. The checkpoint has Kafka's format and is written for
   * operators and for releases that do not read the marker file.
   */
  async saveLogStart(offset: number): Promise<void> {
    await this.#parts.logStartMark.move(offset);
    await this.#checkpoints.logStartMoved(offset);
  }

  /**
   * Deletion frees space, so it must work on a full disk. In that case only whole segments are deleted, and an index
   * file of the first segment is renamed to become the marker file. Without a marker file, recovery would treat the
   * segments as lost.
   */
  async #tryToSaveLogStart(target: number): Promise<void> {
    try {
      await this.saveLogStart(target);
    } catch (error) {
      const isNamed = this.#parts.segments.holding(target).baseOffset === target;
      if (!isDiskError(error, 'full') || !isNamed) throw this.#parts.health.appendFailed(error);
      const first = this.#parts.segments.snapshot()[0] as Segment;
      await ignoreFullDisk(this.#parts.logStartMark.moveByRenaming(target, first.path(timeIndexSuffix)));
    }
  }
}
