import type { ShareSettings } from '../groups/share/share-settings.ts';
import { StorageError } from '../log/log-errors.ts';
import type { Partition } from '../replication/partition.ts';
import type { ShareState } from './core/share-state.ts';

export type OffsetReset = NonNullable<ShareSettings['reset']>;

/** Returns the offset at which new state starts, or -1 if the log cannot be read. */
export async function resetOffsetOf(partition: Partition, reset: OffsetReset, wallMs: number): Promise<number> {
  // A new leader's high watermark can be lower than that of its predecessor (row 15).
  const latest = Math.max(partition.highWatermark, partition.state.leader?.leadership.epochStartOffset ?? 0);
  if (reset.kind !== 'by-duration') return reset.kind === 'latest' ? latest : partition.confirmedStartOffset;
  try {
    const found = await partition.retained.offsetForTimestamp(Math.max(0, wallMs - reset.durationMs));
    return Math.min(found?.offset ?? latest, latest);
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    return -1;
  }
}

/**
 * Cuts loaded state back to the offset at which the log diverges from the delivered records (KIP-320). State that has
 * only been positioned receives the epoch of its position, so that the next leader can do the same.
 */
export function reconcileWithLog(state: ShareState, partition: Partition): void {
  const { nextOffset, lastBatchEpoch } = state;
  const endOffset = lastBatchEpoch < 0 ? nextOffset : (partition.replica.logView.endOf(lastBatchEpoch)?.endOffset ?? 0);
  const epoch = endOffset > partition.log.logEndOffset ? -1 : partition.log.leaderEpochs.epochOf(endOffset - 1);
  if (endOffset < nextOffset || (lastBatchEpoch < 0 && epoch >= 0)) state.rewind(endOffset, epoch);
}
