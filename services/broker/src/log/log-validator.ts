import {
  type BatchHeader,
  batchLayout,
  batchSizeAt,
  readInt32,
  setBaseOffset,
  setMaxTimestampAndLogAppendTime,
  setPartitionLeaderEpoch,
  validateBatch,
} from '@naru/record';
import type { FollowerAppend } from './log-types.ts';
import { storedBatchBytesMax } from './segment/batch-scan.ts';

/**
 * Assigns offsets, starting at `baseOffset`, and the leader epoch to a producer's batches, in place. Returns the offset
 * after the last record. `logAppendTimeMs` also becomes their timestamp (`message.timestamp.type=LogAppendTime`).
 */
export function assignOffsets(
  records: Uint8Array,
  stamp: { readonly baseOffset: number; readonly leaderEpoch: number; readonly logAppendTimeMs: number | undefined },
): number {
  let nextOffset = stamp.baseOffset;
  for (let at = 0; at < records.length; ) {
    setBaseOffset(records, at, nextOffset);
    setPartitionLeaderEpoch(records, at, stamp.leaderEpoch);
    if (stamp.logAppendTimeMs !== undefined) setMaxTimestampAndLogAppendTime(records, at, stamp.logAppendTimeMs);
    nextOffset += readInt32(records, at + batchLayout.lastOffsetDelta) + 1;
    at += batchSizeAt(records, at) as number;
  }
  return nextOffset;
}

export interface ValidBatches {
  readonly kind: 'valid';
  readonly nextOffset: number;
  /** Offsets are missing before or between the batches. */
  readonly hasGaps: boolean;
  /** The first batch of every new leader epoch. */
  readonly newEpochs: readonly BatchHeader[];
}

/**
 * Checks that the batches are complete and valid (row 21) and continue a log that ends at `logEndOffset` with
 * `latestEpoch` (L1, L2).
 */
export function validateReplicatedBatches(
  records: Uint8Array,
  log: { readonly logEndOffset: number; readonly latestEpoch: number; readonly mayHaveGaps: boolean },
): ValidBatches | Exclude<FollowerAppend, { kind: 'appended' }> {
  let expected = log.logEndOffset;
  let latest = log.latestEpoch;
  let hasGaps = false;
  const newEpochs: BatchHeader[] = [];
  for (let at = 0; at < records.length; ) {
    const validation = validateBatch(records, at, { maxBatchBytes: storedBatchBytesMax, source: 'log' });
    if (validation.kind === 'invalid') return { ...validation, kind: 'invalid-batch' };
    const { header } = validation;
    const isGap = header.baseOffset > expected;
    if (header.baseOffset < expected || (isGap && !log.mayHaveGaps)) {
      return { kind: 'unexpected-offset', expected, found: header.baseOffset };
    }
    hasGaps ||= isGap;
    const epoch = header.partitionLeaderEpoch;
    if (epoch < latest) return { kind: 'unexpected-epoch', latest, found: epoch };
    if (epoch > latest) newEpochs.push(header);
    latest = epoch;
    expected = header.lastOffset + 1;
    at = validation.end;
  }
  return { kind: 'valid', nextOffset: expected, hasGaps, newEpochs };
}
