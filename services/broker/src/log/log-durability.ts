import type { BatchHeader } from '@naru/record';
import { assert, DiskError } from '@naru/runtime';
import type { Journal } from './journal/journal.ts';
import type { JournalLease } from './journal/journal-lease.ts';
import type { JournalLink } from './journal/journal-link.ts';
import type { LogParts } from './log-parts.ts';
import type { RecoveryOptions } from './recovery.ts';
import { logSuffix } from './segment/segment.ts';
import { ignoreFullDisk, ignoreShortage } from './shortage.ts';

/** Makes the files of a log durable in a safe order: when it is opened, at every sync, and when it is closed. */
export class LogDurability {
  readonly #parts: LogParts;
  readonly #journal: JournalLink;

  constructor(parts: LogParts, journal: JournalLink) {
    this.#parts = parts;
    this.#journal = journal;
  }

  /**
   * One round of group commit. Syncs the segments from oldest to newest, then the directory, then the leader epochs.
   * The records count as durable only after all of these steps. If the disk has no space for the deferred appends, the
   * round makes the earlier records durable and then rejects. With `keepsMarks`, the epochs stay in their marker files,
   * and the recovery point must not advance.
   */
  async sync(keepsMarks = false): Promise<void> {
    const { bounds, health, compactionMark, segments, leaderEpochs, aborted, producers, proofs } = this.#parts;
    health.assertReadable();
    const target = bounds.logEndOffset;
    const { active } = segments;
    // The first batch of a segment changes its proof, which the journal cannot make durable.
    const namedSegment = active.isEmpty ? undefined : active;
    const unprovenOffset = proofs.unprovenFrom(segments);
    let reached: number;
    let lease: JournalLease | undefined;
    let proofShortage: unknown;
    try {
      lease = this.#journal.beforeSync();
      if (health.state.kind === 'open') proofs.noteIfEmpty(active);
      if (proofs.needsSettling) {
        proofShortage = await proofs.settle();
        segments.namesChanged();
      }
      if (compactionMark.isDirty) await compactionMark.persist();
      reached = Math.min(target, (await segments.sync()) ?? target);
    } catch (error) {
      throw this.#parts.fail(error);
    }
    try {
      if (proofShortage !== undefined) throw proofShortage;
      if (leaderEpochs.isDirty && !keepsMarks) await leaderEpochs.persist();
      if (compactionMark.isUnsaved) await compactionMark.save();
      await aborted.persist();
      await ignoreFullDisk(producers.persist());
    } catch (error) {
      // Batches do not count as durable without their proofs and epochs. The next sync writes them once the disk has
      // space. The journal is reused meanwhile, so the epochs that it has committed need their marker files.
      const failure = health.appendFailed(error);
      await this.#journal.syncEpochMarks().catch((cause: unknown) => Promise.reject(this.#parts.fail(cause)));
      throw failure;
    }
    assert(reached >= bounds.syncedOffset, 'a sync does not lower the synced offset (L3)');
    if (!keepsMarks) bounds.syncedOffset = reached;
    bounds.flushedTo(reached);
    bounds.unprovenOffset = unprovenOffset;
    if (lease !== undefined) lease.namedSegment = namedSegment;
    if (reached < target)
      throw health.appendFailed(new DiskError('full', active.path(logSuffix), 'no space for deferred appends'));
  }

  /**
   * Makes the recovered batches durable. After a crash, recovery may have read them from the page cache, which does not
   * prove that they are on disk (rows 56, 60).
   */
  async afterRecovery(
    { recoveryPoint, wasCleanShutdown }: RecoveryOptions,
    journal: Journal | undefined,
    lastBatch: BatchHeader | undefined,
  ): Promise<void> {
    const { bounds, segments, logStartMark, compactionMark, health, aborted, leaderEpochs } = this.#parts;
    bounds.flushedOffset = Math.min(recoveryPoint, bounds.logEndOffset);
    bounds.syncedOffset = bounds.flushedOffset;
    for (const segment of segments.snapshot()) {
      if (segment.nextOffset > recoveryPoint && !wasCleanShutdown) await segment.rewriteFrom(recoveryPoint);
    }
    if (journal !== undefined && this.#journal.hasMark && health.state.kind === 'open') {
      await this.#journal.renewLease(journal, lastBatch);
    } else {
      await this.#journal.endLease();
    }
    if (health.state.kind === 'open') {
      // The marker file was lost or is out of date, or the records were deleted by a release that has no marker files.
      const { logStartOffset } = bounds;
      if (logStartOffset !== (logStartMark.offset ?? 0)) await ignoreFullDisk(logStartMark.move(logStartOffset));
      compactionMark.fitTo(segments.snapshot(), bounds.logEndOffset);
      await ignoreFullDisk(leaderEpochs.restoreChecksum());
    }
    bounds.unprovenOffset = this.#parts.proofs.unprovenFrom(segments);
    await aborted.open();
    // On a full disk the records do not count as flushed until a later sync has written the leader epochs.
    await ignoreShortage(this.sync(this.#journal.hasMark && leaderEpochs.lacksOnlyMarks));
    // A log without traffic needs no descriptor. The first append or read opens the file again.
    if (!segments.active.isDirty) await segments.active.close();
  }

  /** Writes the indexes and snapshots, so that the next startup does not have to scan the last segment. */
  async beforeCleanStop(): Promise<void> {
    const { bounds, segments, producers, aborted } = this.#parts;
    if (segments.active.hasUnsavedIndexes) await segments.active.writeIndexes();
    // The next startup reads a segment without an index entry completely, which also restores its producers.
    if (segments.active.hasIndexEntry) producers.take(bounds.logEndOffset);
    await producers.persist();
    aborted.sealActive();
    await aborted.persist();
  }
}
