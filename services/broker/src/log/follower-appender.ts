import { assert } from '@naru/runtime';
import type { LogParts } from './log-parts.ts';
import type { FollowerAppend } from './log-types.ts';
import { validateReplicatedBatches } from './log-validator.ts';

export interface AppendKind {
  /** The batches are acknowledged only after a `commit`, so their write can be deferred until then. */
  readonly awaitsCommit: boolean;
  /** The batches are committed already, and may be of any age. */
  readonly isReplay?: boolean;
  readonly hasGaps?: boolean;
}

export interface FollowerAppenderOptions {
  readonly directory: string;
  /** Writes validated batches to the active segment, and advances the log end offset to `nextOffset`. */
  readonly write: (records: Uint8Array, nextOffset: number, how: AppendKind) => void;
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
    const { health, leaderEpochs, state } = this.#parts;
    const { newEpochs, hasGaps } = found;
    health.assertWritable();
    if (hasGaps && state.facts.removedBelow === undefined) state.note({ removedBelow: 0 });
    for (const header of newEpochs) leaderEpochs.learn(header.partitionLeaderEpoch, header.baseOffset);
    try {
      this.#options.write(records, found.nextOffset, { awaitsCommit, isReplay: firstOffset < highWatermark, hasGaps });
    } catch (error) {
      if (newEpochs.length > 0) leaderEpochs.truncateFromEnd(firstOffset);
      throw error;
    }
    return { kind: 'appended', firstOffset, lastOffset: found.nextOffset - 1 };
  }

  /**
   * Called with the leader's `removedBelow`, before the batches of the same response are appended. A log that ends
   * below that offset may have records whose ABORT marker or tombstone it will never receive, unless the whole log was
   * fetched after those removals. Such a log is marked as damaged (row 69). Throws `StorageError`.
   */
  followRemovals(removedBelow: number): void {
    const { logStartOffset, logEndOffset } = this.#parts.bounds;
    const { state } = this.#parts;
    if (logEndOffset < removedBelow && (state.facts.copiedAt ?? 0) < removedBelow) {
      if (logStartOffset < logEndOffset || this.#parts.producers.state.transactions.openCount > 0) {
        const reason = `the log ends at ${logEndOffset}, but the leader has removed markers or tombstones up to ${removedBelow}`;
        this.#parts.health.noteDamage({ offset: logEndOffset, file: this.#options.directory, position: 0, reason });
        this.#parts.health.assertWritable();
      }
      state.note({ copiedAt: removedBelow });
    }
    if (removedBelow > (state.facts.removedBelow ?? 0)) state.note({ removedBelow });
  }
}
