import { assert, DiskError, isDiskShortage } from '@naru/runtime';
import type { JournalLink } from './journal/journal-link.ts';
import type { LogParts } from './log-parts.ts';
import { logSuffix } from './segment/segment.ts';
import { ignoreFullDisk, ignoreShortage } from './shortage.ts';
import type { SegmentExtent } from './state/facts.ts';

/** Makes the files of a log durable in a safe order: when it is opened, at every sync, and when it is closed. */
export class LogDurability {
  /** Whether the next sync must advance the recovery point. */
  isCheckpointDue = false;
  readonly #parts: LogParts;
  readonly #journal: JournalLink;

  constructor(parts: LogParts, journal: JournalLink) {
    this.#parts = parts;
    this.#journal = journal;
  }

  /**
   * One round of group commit. Syncs the segments from oldest to newest, and then the directory. If the state has
   * changed, the round also advances the recovery point. If the disk has no space for the deferred appends, it makes
   * the earlier records durable and then rejects.
   */
  async sync(): Promise<void> {
    const { bounds, health, segments, state, aborted, producers } = this.#parts;
    health.assertReadable();
    const target = bounds.logEndOffset;
    const { active } = segments;
    const isDue = this.isCheckpointDue || state.hasPending || !state.isSynced;
    const extents = isDue && health.state.kind === 'open' ? this.#newExtents() : undefined;
    this.isCheckpointDue = false;
    this.#journal.beforeSync();
    let reached: number;
    try {
      // A power failure between the two syncs would otherwise leave batches that the state does not describe.
      if (target > bounds.syncedOffset && !state.isSynced) await state.sync();
      reached = Math.min(target, (await segments.sync()) ?? target);
      if (reached === target && extents !== undefined) this.#noteRecoveryPoint(target, extents);
      this.#tryToWrite();
      await state.sync();
    } catch (error) {
      throw this.#parts.fail(error);
    }
    assert(reached >= bounds.syncedOffset, 'a sync does not lower the synced offset (L3)');
    bounds.syncedOffset = reached;
    bounds.flushedTo(reached);
    this.#journal.synced(active);
    try {
      if (reached < target) throw new DiskError('full', active.path(logSuffix), 'no space for deferred appends');
      await aborted.persist();
      await ignoreFullDisk(producers.persist());
      await ignoreShortage(state.shrink());
    } catch (error) {
      throw health.appendFailed(error);
    }
  }

  /** By base offset, for the segments that have grown since the recovery point. */
  #newExtents(): Map<number, SegmentExtent> {
    const { segments, state } = this.#parts;
    const grown = segments.from(state.facts.recoveryPoint).filter(({ isDescribed }) => !isDescribed);
    return new Map(grown.map((segment) => [segment.baseOffset, segment.extent]));
  }

  #noteRecoveryPoint(recoveryPoint: number, extents: ReadonlyMap<number, SegmentExtent>): void {
    const { state } = this.#parts;
    if (extents.size === 0 && recoveryPoint === state.facts.recoveryPoint) return;
    const segments = [...extents].map(([base, extent]) => [base, { ...state.facts.segments[base], extent }]);
    state.note({ recoveryPoint, segments: Object.fromEntries(segments) });
  }

  /** The description of each batch was written before the batch, so a sync can do without this record. */
  #tryToWrite(): void {
    try {
      this.#parts.state.write();
    } catch (error) {
      if (!isDiskShortage(error)) throw error;
    }
  }

  /**
   * Makes the recovered batches durable. After a crash, recovery may have read them from the page cache, which does not
   * prove that they are on disk (rows 56, 60).
   */
  async afterRecovery(): Promise<void> {
    const { bounds, segments, state, aborted } = this.#parts;
    const { recoveryPoint } = state.facts;
    bounds.flushedOffset = Math.min(recoveryPoint, bounds.logEndOffset);
    bounds.syncedOffset = bounds.flushedOffset;
    for (const segment of recoveryPoint < bounds.logEndOffset ? segments.from(recoveryPoint) : []) {
      if (segment.baseOffset < bounds.logEndOffset) await segment.rewriteFrom(recoveryPoint);
    }
    // A segment has an extent only after a sync of its name. A new log shares that sync with its state.
    const isNamed = !state.hasPending && state.facts.segments[segments.active.baseOffset]?.extent !== undefined;
    if (isNamed || (state.isUnnamed && bounds.logEndOffset === 0)) segments.assumeSyncedDirectory();
    await aborted.open();
    // The recovery point can then wait for the next checkpoint, which saves a second sync of the state.
    if (recoveryPoint < bounds.logEndOffset) await ignoreShortage(state.sync());
    await ignoreShortage(this.sync());
    // A log without traffic needs no descriptor. The first append or read opens the file again.
    if (!segments.active.isDirty) await segments.active.close();
  }

  /** Writes the indexes and snapshots, so that the next startup does not have to scan the last segment. */
  async beforeCleanStop(): Promise<void> {
    const { bounds, segments, producers, aborted, state } = this.#parts;
    if (segments.active.hasUnsavedIndexes) await segments.active.writeIndexes();
    // The next startup reads a segment without an index entry completely, which also restores its producers.
    if (segments.active.hasIndexEntry) producers.take(bounds.logEndOffset);
    await producers.persist();
    aborted.sealActive();
    await aborted.persist();
    await state.save();
  }
}
