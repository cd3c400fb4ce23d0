import { posix } from 'node:path';
import { assert, type Clock, type Disk } from '@naru/runtime';
import type { GroupCommit } from './group-commit.ts';
import type { LogBounds } from './log-bounds.ts';
import { LogCleanup, type Removals } from './log-cleanup.ts';
import { type LogConfig, segmentAgeMaxMs } from './log-config.ts';
import type { LogHealth } from './log-health.ts';
import type { LogParts } from './log-parts.ts';
import type { LogReader } from './log-reader.ts';
import { LogTruncation } from './log-truncation.ts';
import { findChangedSegment } from './lost-files.ts';
import type { RemovalPermit } from './removal-permit.ts';
import type { Segment } from './segment/segment.ts';
import type { SegmentList } from './segment/segment-list.ts';
import type { CleanedSegment } from './segment/segment-swap.ts';
import { assertFreeSpace, ignoreShortage, isShortage } from './shortage.ts';

export interface SegmentLifecycleOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly directory: string;
  /** Returns the current topic configuration, which can change at any time. */
  readonly config: () => LogConfig;
  readonly commit: GroupCommit;
  readonly reader: LogReader;
}

/**
 * Decides when the segments of one log are rolled, truncated, deleted and replaced. Rolling is synchronous. All other
 * changes run one at a time and never during a sync. `LogTruncation` and `LogCleanup` perform the steps on disk.
 */
export class SegmentLifecycle {
  readonly #parts: LogParts;
  readonly #options: SegmentLifecycleOptions;
  readonly #bounds: Readonly<LogBounds>;
  readonly #segments: SegmentList;
  readonly #health: LogHealth;
  #truncationEnd: Promise<void> | undefined;
  #replaysCount = 0;
  #swap: Promise<boolean> | undefined;

  constructor(parts: LogParts, options: SegmentLifecycleOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#bounds = parts.bounds;
    this.#segments = parts.segments;
    this.#health = parts.health;
  }

  /** Built for each use, because it has no state and most logs rarely need it. */
  get #cleanup(): LogCleanup {
    return new LogCleanup(this.#parts);
  }

  /** Built for each use, like `#cleanup`. */
  get #truncation(): LogTruncation {
    return new LogTruncation({ ...this.#parts, clock: this.#options.clock, addSegment: (offset) => this.roll(offset) });
  }

  /**
   * True from the call that requests a truncation until the truncation has finished, including the time that it is
   * queued. Meanwhile the log accepts no appends and has no recovery point, and retention does not start.
   */
  get isTruncating(): boolean {
    return this.#truncationEnd !== undefined;
  }

  /** Resolves when the current truncation has succeeded or failed. Undefined unless `isTruncating`. */
  get truncationEnd(): Promise<void> | undefined {
    return this.#truncationEnd;
  }

  /** Whether the disk had no space for the deferred appends. Nothing can follow them, and their segment cannot roll. */
  get isBlocked(): boolean {
    return this.#isUsable && this.#segments.active.isBlocked;
  }

  /** Seals the active segment, if there is one, and starts a new segment at `baseOffset`. */
  roll(baseOffset: number): void {
    if (this.#segments.count > 0) {
      // A crash would otherwise leave a gap before the next segment.
      this.#segments.active.writeDeferred();
      this.#parts.producers.take(baseOffset);
      this.#parts.aborted.sealActive();
    }
    this.#segments.add(baseOffset, this.#options.config(), this.#options.clock.wallMs());
  }

  /**
   * Rolls the active segment if it is old, even without an append, because only closed segments can be cleaned. Returns
   * whether the segment was rolled. Throws `StorageError`.
   */
  rollWhenOld(nowMs: number, ageMsMax = segmentAgeMaxMs(this.#options.config())): boolean {
    const { active } = this.#segments;
    if (this.#health.state.kind !== 'open' || this.isTruncating || active.isEmpty) return false;
    if (nowMs - active.createdMs <= ageMsMax) return false;
    try {
      this.roll(this.#bounds.logEndOffset);
    } catch (error) {
      throw this.#health.appendFailed(error);
    }
    return true;
  }

  /**
   * Truncates the log to `offset`, or to the start of the batch that contains it. If `offset` is at or beyond the log
   * end, only the leader epochs are truncated (row 17). If the part to be kept turns out to be damaged, the damage is
   * reported, no record is removed, and `StorageError` with code `damaged` is thrown. A log that was already known to
   * be damaged loses all records from the damage onwards and counts as repaired, so it may be truncated only if its
   * leader has all records.
   */
  truncateTo(_: RemovalPermit, offset: number): Promise<void> {
    return this.#truncate(async () => {
      await this.#assertFreeSpace();
      const { damage } = this.#health;
      if (offset < this.#bounds.logStartOffset || damage?.isStateLost) await this.#truncation.truncateFully(offset);
      else if (offset < this.#bounds.logEndOffset || damage !== undefined) await this.#truncation.truncateData(offset);
      else this.#parts.leaderEpochs.truncateFromEnd(offset);
    });
  }

  /** Removes all records. The log then starts and ends at `offset`. Clears damage. */
  truncateFullyAndStartAt(_: RemovalPermit, offset: number): Promise<void> {
    return this.#truncate(() => this.#assertFreeSpace().then(() => this.#truncation.truncateFully(offset)));
  }

  /**
   * Truncates a blocked log to its written offset. This needs no permit, because the replica has never confirmed the
   * deferred appends. A leader must not continue in its epoch, because followers may have copied them.
   */
  discardDeferred(): Promise<void> {
    return this.#truncate(async () => {
      if (this.#segments.active.isBlocked) await this.#truncation.discardDeferred();
    });
  }

  #assertFreeSpace(): Promise<void> {
    return assertFreeSpace(this.#options.disk, posix.dirname(this.#options.directory));
  }

  /** Moves the log start offset forward, at most to the written offset, and deletes the segments below it. */
  async deleteRecordsBefore(
    _: RemovalPermit,
    offset: number,
    delayMs = this.#options.config()['file.delete.delay.ms'],
  ): Promise<void> {
    this.#prepareDeletion(offset);
    await this.#exclusive(() => this.#cleanup.deleteBefore(offset, delayMs));
  }

  /**
   * Deletes a segment that has only deleted records. It has outlived their deletion if it then ended with records that
   * were discarded later, or could not be rolled. Throws `StorageError`.
   */
  async completeDeletion(): Promise<void> {
    if (!this.#isUsable) return;
    const { logStartOffset } = this.#bounds;
    this.#prepareDeletion(logStartOffset);
    if (this.#segments.sealed().some(({ nextOffset }) => nextOffset <= logStartOffset))
      await this.#exclusive(() => this.#cleanup.deleteSegments(this.#options.config()['file.delete.delay.ms']));
  }

  #prepareDeletion(offset: number): void {
    if (!this.#isUsable || this.#segments.active.isEmpty) return;
    const { logEndOffset, writtenOffset } = this.#bounds;
    const { active } = this.#segments;
    try {
      // The last segment can be deleted only after a roll.
      if (offset >= logEndOffset) this.roll(logEndOffset);
      else if (offset > writtenOffset) active.writeDeferred();
    } catch (error) {
      if (!isShortage(error)) throw this.#parts.fail(error);
    }
  }

  /**
   * The end of the segments that have exceeded `retention.ms` or `retention.bytes` and lie below the high watermark.
   * Returns 0 if the log has changed in the meantime.
   */
  async expiredEnd(nowMs: number, highWatermark: number, config: LogConfig, fileTimesEnd?: number): Promise<number> {
    if (!this.#isUsable || !config['cleanup.policy'].includes('delete')) return 0;
    const { truncations, logStartOffset } = this.#bounds;
    const end = await this.#options.reader.expiredEnd(nowMs, highWatermark, config, fileTimesEnd);
    // Records that have moved to the object store in the meantime have not expired.
    if (logStartOffset !== this.#bounds.logStartOffset) return 0;
    return this.#isUsable && truncations === this.#bounds.truncations ? end : 0;
  }

  /** See `LogReader.timelyEnd`. */
  async timelyEnd(from: number, highWatermark: number, nowMs: number): Promise<number> {
    return this.#isUsable ? this.#options.reader.timelyEnd(from, highWatermark, nowMs) : from;
  }

  get #isUsable(): boolean {
    return this.#health.state.kind === 'open' && !this.isTruncating;
  }

  /**
   * Replaces segments with the cleaned segment that was built from them. Reads of an old segment can continue. Returns
   * false and replaces nothing if the log was truncated (`truncationsCount` has changed), one of the segments was
   * deleted, the log is being replayed or was closed, or the disk is full. Throws `StorageError`.
   */
  replaceSegments(
    _: RemovalPermit,
    old: readonly Segment[],
    cleaned: CleanedSegment,
    truncationsCount: number,
    removals: Removals,
  ): Promise<boolean> {
    return this.#exclusive(async () => {
      const hasChanged = this.#bounds.truncations !== truncationsCount || old.some((segment) => segment.isGone);
      if (this.#health.state.kind !== 'open' || hasChanged || this.isReplaying) return false;
      this.#swap = this.#cleanup.replace(old, cleaned, removals, this.#options.config()['file.delete.delay.ms']);
      return this.#swap;
    });
  }

  get isReplaying(): boolean {
    return this.#replaysCount > 0;
  }

  /**
   * Runs `replay` while no segment is replaced. It could otherwise read a record, and miss the tombstone or the marker
   * that follows.
   */
  async withoutCleaning(replay: () => Promise<void>): Promise<void> {
    this.#replaysCount++;
    try {
      // The cleaner reports a failure.
      await this.#swap?.catch(() => {});
      await replay();
    } finally {
      this.#replaysCount--;
    }
  }

  /** Saves the state of the producers if enough of it has changed. Throws `StorageError`. */
  async checkpointProducers(expirationMs: number): Promise<void> {
    const { producers } = this.#parts;
    if (!producers.isCheckpointDue(this.#bounds.logEndOffset, this.#options.clock.monotonicMs(), expirationMs)) return;
    await this.#exclusive(async () => {
      if (!this.#isUsable) return;
      await ignoreShortage(producers.checkpoint(this.#bounds.logEndOffset, this.#segments.snapshot()));
    });
  }

  /** Frees memory and file handles of closed segments that were not read since the last call. */
  async releaseIdle(): Promise<void> {
    this.#parts.aborted.releaseIdle();
    await this.#exclusive(() => this.#segments.releaseIdle());
  }

  /**
   * Marks the log as damaged if one of its segment files was removed, truncated or replaced. The next sync restores a
   * lost state. Throws `StorageError`.
   */
  checkFiles(): Promise<void> {
    return this.#exclusive(async () => {
      const damage =
        this.#health.state.kind === 'open' ? await findChangedSegment(this.#segments.snapshot()) : undefined;
      if (damage !== undefined) this.#health.noteDamage(damage);
      else if (this.#health.state.kind === 'open') await this.#parts.state.check();
    });
  }

  /** Runs a truncation between two syncs. The caller guarantees that nothing is appended meanwhile. */
  async #truncate(work: () => Promise<void>): Promise<void> {
    this.#health.assertReadable();
    assert(!this.isTruncating, 'one truncation at a time');
    let ended = (): void => {};
    this.#truncationEnd = new Promise((resolve) => {
      ended = resolve;
    });
    try {
      await this.#exclusive(work);
    } finally {
      this.#truncationEnd = undefined;
      ended();
    }
  }

  /** Runs one change of the segments at a time, and none during a sync. */
  async #exclusive<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await this.#options.commit.exclusive(work);
    } catch (error) {
      throw this.#parts.fail(error);
    }
  }
}
