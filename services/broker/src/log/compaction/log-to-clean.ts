import { hasUnderstatedBatches, ScanBudget } from '../earlier/understated-batches.ts';
import { isCompacted } from '../log-config.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { Segment } from '../segment/segment.ts';
import { headerAt } from '../segment/stored-header.ts';

/** A log and the part of it that can be cleaned now. */
export interface LogToClean {
  readonly log: PartitionLog;
  /** The other fields are valid while the log's `truncationsCount` has this value. */
  readonly truncationsCount: number;
  /**
   * Closed segments that may be rewritten, starting with the first one of the log. All of them end at or below the last
   * stable offset.
   */
  readonly segments: readonly Segment[];
  /** The log was cleaned up to this offset. */
  readonly firstDirtyOffset: number;
  /** The dirty ratio: the share of the cleanable bytes that has not been cleaned yet. */
  readonly ratio: number;
  /** Whether the dirty ratio, `max.compaction.lag.ms` or `StateCleaning` requires a cleaning. */
  readonly mustClean: boolean;
}

/**
 * Corresponds to Kafka's LogCleanerManager.cleanableOffsets. Records at or above the last stable offset are excluded,
 * because they may still be truncated or aborted (L9, row 48). Unflushed records, the active segment and records newer
 * than `min.compaction.lag.ms` are also excluded. Returns undefined if nothing is dirty, unless a pass `isDue`
 * anyway.
 */
export async function findLogToClean(
  log: PartitionLog,
  bounds: { readonly highWatermark: number; readonly cleanedTo: number; readonly nowMs: number },
  isDue: boolean,
): Promise<LogToClean | undefined> {
  const { isTruncating, isReplaying } = log.lifecycle;
  if (log.state.kind !== 'open' || isTruncating || isReplaying || !isCompacted(log.config)) return undefined;
  const { truncationsCount } = log;
  const isKnown = bounds.cleanedTo >= log.logStartOffset && bounds.cleanedTo <= log.logEndOffset;
  const firstDirtyOffset = isKnown ? bounds.cleanedTo : log.logStartOffset;
  const segments = await cleanableSegments(
    log,
    firstDirtyOffset,
    Math.min(log.committed.lastStableOffset(bounds.highWatermark), log.flushedOffset),
    bounds.nowMs,
  );
  const dirty = segments.filter((segment) => segment.nextOffset > firstDirtyOffset);
  const [firstDirty] = dirty;
  if (firstDirty === undefined) {
    // If later segments cannot be cleaned yet, the pass waits for them.
    if (!isDue || segments.length === 0 || segments.length < log.sealedSegments.length) return undefined;
    return { log, truncationsCount, segments, firstDirtyOffset, ratio: 0, mustClean: true };
  }
  const ratio = bytesOf(dirty) / bytesOf(segments);
  const mustClean =
    isDue || ratio > log.config['min.cleanable.dirty.ratio'] || (await isOverdue(log, firstDirty, bounds.nowMs));
  return { log, truncationsCount, segments, firstDirtyOffset, ratio, mustClean };
}

async function cleanableSegments(
  log: PartitionLog,
  firstDirtyOffset: number,
  limit: number,
  nowMs: number,
): Promise<Segment[]> {
  const lagMs = log.config['min.compaction.lag.ms'];
  const segments: Segment[] = [];
  const budget = new ScanBudget();
  for (const segment of log.sealedSegments) {
    if (segment.nextOffset > limit || segment.isDirty || segment.needsSeal) break;
    if (lagMs > 0) {
      const { maxTimestampMs } = await segment.use(() => segment.content());
      if ((maxTimestampMs >= 0 ? maxTimestampMs : segment.createdMs) > nowMs - lagMs) break;
      // The file of a cleaned segment has the time of its cleaning.
      const writtenMs = segment.baseOffset >= firstDirtyOffset ? await segment.writtenMs() : undefined;
      const isRecent = (writtenMs ?? segment.createdMs) > nowMs - lagMs;
      if (isRecent && (await segment.use(() => hasUnderstatedBatches(segment, budget)))) break;
    }
    segments.push(segment);
  }
  return segments;
}

async function isOverdue(log: PartitionLog, segment: Segment, nowMs: number): Promise<boolean> {
  const lagMs = log.config['max.compaction.lag.ms'];
  // This holds for the default lag, which exceeds any current timestamp.
  if (lagMs >= nowMs) return false;
  const first = await segment.use(async () => headerAt(await segment.file(), 0));
  return first !== undefined && first.maxTimestampMs < nowMs - lagMs;
}

function bytesOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, segment) => sum + segment.sizeBytes, 0);
}
