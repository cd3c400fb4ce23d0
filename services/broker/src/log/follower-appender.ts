import type { BatchHeader } from '@naru/record';
import { assert } from '@naru/runtime';
import type { GroupCommit } from './group-commit.ts';
import type { JournalLink } from './journal/journal-link.ts';
import type { LogConfig } from './log-config.ts';
import type { LogParts } from './log-parts.ts';
import type { FollowerAppend } from './log-types.ts';
import { validateReplicatedBatches } from './log-validator.ts';
import type { CompactionMark } from './segment/compaction-mark.ts';
import type { Segment } from './segment/segment.ts';

export interface FollowerAppenderOptions {
  readonly directory: string;
  readonly config: () => LogConfig;
  readonly commit: GroupCommit;
  readonly journal: Pick<JournalLink, 'addEpoch'>;
  /** Writes validated batches to the active segment, and advances the log end offset to `nextOffset`. */
  readonly write: (records: Uint8Array, nextOffset: number, awaitsCommit: boolean, isReplay: boolean) => void;
  readonly onCheckpointDue?: (() => void) | undefined;
}

/**
 * Appends the batches that a follower has fetched. Unlike a producer's batches, they already have offsets and leader
 * epochs, and compaction on the leader may have left gaps between them.
 */
export class FollowerAppender {
  readonly #parts: LogParts;
  readonly #options: FollowerAppenderOptions;

  constructor(parts: LogParts, options: FollowerAppenderOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /**
   * Validates the leader's batches (row 21) and appends either all of them unchanged, or none. Their epochs are added
   * to `leaderEpochs`. `epochMax` is the leader's own epoch. `fetchOffset` is set if the batches are the response to a
   * fetch from that offset. In that case, a gap before or between the batches means that compaction has removed records
   * on the leader. Batches below the leader's `highWatermark` may be of any age. With `awaitsCommit`, the log may
   * retain the bytes and defer their write. Throws `StorageError`.
   */
  append(
    records: Uint8Array,
    {
      fetchOffset,
      epochMax,
      highWatermark = 0,
      awaitsCommit = false,
    }: Partial<Record<'fetchOffset' | 'epochMax' | 'highWatermark', number> & { awaitsCommit: boolean }> = {},
  ): FollowerAppend {
    const firstOffset = this.#parts.bounds.logEndOffset;
    const mayHaveGaps = fetchOffset === firstOffset;
    const found = validateReplicatedBatches(records, {
      logEndOffset: firstOffset,
      latestEpoch: this.#parts.leaderEpochs.latest,
      mayHaveGaps,
    });
    if (found.kind !== 'valid') return found;
    // A leader has no batches with an epoch later than its own. The CRC does not cover the epoch, and the follower
    // would keep a corrupt epoch permanently (row 21).
    const beyond = found.newEpochs.find(
      (header) => header.partitionLeaderEpoch > (epochMax ?? Number.POSITIVE_INFINITY),
    );
    if (beyond !== undefined) {
      return { kind: 'unexpected-epoch', latest: this.#parts.leaderEpochs.latest, found: beyond.partitionLeaderEpoch };
    }
    assert(found.nextOffset > firstOffset, 'an append has records');
    if (found.hasGaps) this.#raiseCompactionMark('gapsBelow', found.nextOffset);
    this.#options.write(records, found.nextOffset, awaitsCommit, firstOffset < highWatermark);
    if (found.hasGaps) this.#recordGaps(this.#parts.segments.active);
    if (found.newEpochs.length > 0) this.#learn(found.newEpochs);
    return { kind: 'appended', firstOffset, lastOffset: found.nextOffset - 1 };
  }

  /**
   * Called with the leader's `removedBelow`, before the batches of the same response are appended. A log that ends
   * below that offset may have records whose ABORT marker or tombstone it will never receive, unless the whole log was
   * fetched after those removals. Such a log is marked as damaged (row 69). Throws `StorageError`.
   */
  followRemovals(removedBelow: number): void {
    const { logStartOffset, logEndOffset } = this.#parts.bounds;
    if (logEndOffset < removedBelow && this.#parts.compactionMark.copiedAt < removedBelow) {
      if (logStartOffset < logEndOffset || this.#parts.producers.state.transactions.openCount > 0) {
        const reason = `the log ends at ${logEndOffset}, but the leader has removed markers or tombstones up to ${removedBelow}`;
        this.#parts.health.noteDamage({ offset: logEndOffset, file: this.#options.directory, position: 0, reason });
        this.#parts.health.assertWritable();
      }
      this.#raiseCompactionMark('copiedAt', removedBelow);
    }
    if (removedBelow > this.#parts.compactionMark.removedBelow) this.#raiseCompactionMark('removedBelow', removedBelow);
  }

  #learn(firstBatches: readonly BatchHeader[]): void {
    const { leaderEpochs, health } = this.#parts;
    try {
      this.#options.journal.addEpoch(() => {
        for (const header of firstBatches) leaderEpochs.learn(header.partitionLeaderEpoch, header.baseOffset);
      });
    } catch (error) {
      throw health.appendFailed(error);
    }
    // Until the epoch is written, recovery may reject its first batch (`EpochRecovery`). A failed sync is reported
    // through `onFailure`.
    if (!this.#options.config()['flush.before.ack']) this.#options.commit.flush().catch(() => {});
  }

  /** Must be called before the batches that `offset` refers to are written. */
  #raiseCompactionMark(field: Parameters<CompactionMark['raise']>[0], offset: number): void {
    this.#options.onCheckpointDue?.();
    try {
      this.#parts.compactionMark.raise(field, offset);
    } catch (error) {
      throw this.#parts.health.appendFailed(error);
    }
  }

  #recordGaps({ baseOffset, nextOffset, sizeBytes, active: { offsetsSum } }: Segment): void {
    if (offsetsSum !== undefined) this.#parts.compactionMark.record({ baseOffset, nextOffset, sizeBytes, offsetsSum });
  }
}
