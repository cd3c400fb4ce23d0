import type { PartitionLog } from '../partition-log.ts';
import type { Segment } from '../segment/segment.ts';

/**
 * Returns a function that reports whether the segment is unchanged since this call, apart from appends. Only in that
 * case does a difference between the segment and its file indicate damage.
 *
 * Retention, compaction and truncation set `isGone` before they remove a file. A log has no recovery point during a
 * truncation, or once it is damaged or closed. A log is always closed before its directory is renamed.
 */
export function watchSegment(log: PartitionLog, segment: Segment): () => boolean {
  const { truncationsCount } = log;
  return () => !segment.isGone && log.recoveryPoint !== undefined && log.truncationsCount === truncationsCount;
}
