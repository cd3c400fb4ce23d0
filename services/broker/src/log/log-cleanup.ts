import { isDiskError } from '@naru/runtime';
import { ignoreFullDisk } from './files/checkpoint-file.ts';
import type { LogParts } from './log-parts.ts';
import { type Segment, timeIndexSuffix } from './segment/segment.ts';
import type { CleanedSegment } from './segment/segment-swap.ts';

/** What a cleaning has removed after its delete horizon. A replica that has not seen it yet will never see it. */
export interface Removals {
  /** Offsets of the transaction markers. */
  readonly markers: ReadonlySet<number>;
  /** The end of the cleaned part if a marker or a tombstone was removed, otherwise 0. */
  readonly below: number;
}

/** What the cleanup writes to the files of the data directory; see `LogCheckpoints`. */
export interface CleanupCheckpoints {
  logStartMoved(offset: number): Promise<void>;
  marksChanged(): Promise<void>;
}

/**
 * Applies the two cleanup policies to the files of a log: deletes its oldest records, and replaces segments by a
 * compacted one. Runs while there is no sync and no truncation.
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
    const { bounds, health, tail, leaderEpochs, producers, segments, aborted } = this.#parts;
    health.assertReadable();
    const target = Math.min(offset, bounds.logEndOffset);
    if (target <= bounds.logStartOffset) return;
    await this.#tryToSaveLogStart(target);
    bounds.logStartOffset = target;
    tail.dropBelow(target);
    leaderEpochs.truncateFromStart(target);
    // The epoch checkpoint confirms the log start offset if its marker is lost (`logStartOf`).
    await ignoreFullDisk(leaderEpochs.persist());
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

  /** Followers must learn of removals also after a crash (row 69). Returns false when the disk is full. */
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
   * Durable when it resolves. The marker decides. The checkpoint has Kafka's format, for operators and for releases
   * that do not know the marker.
   */
  async saveLogStart(offset: number): Promise<void> {
    await this.#parts.logStartMark.move(offset);
    await this.#checkpoints.logStartMoved(offset);
  }

  /**
   * Must work on a full disk, because it frees space. Then it only deletes whole segments, and an index of the first
   * one becomes the marker: without a marker, the next start would take the segments for lost.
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
