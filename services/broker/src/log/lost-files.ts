import type { LogDamage } from './log-types.ts';
import { logSuffix, type Segment } from './segment/segment.ts';

/**
 * Detects that a segment file of an open log was removed, truncated or replaced. Reads and appends do not notice this
 * while they use a file handle that was opened earlier. No segment may be removed or replaced during the call. Throws
 * `DiskError`.
 */
export async function findChangedSegment(segments: readonly Segment[]): Promise<LogDamage | undefined> {
  for (const segment of segments) {
    const { writtenBytes, baseOffset } = segment;
    const file = segment.path(logSuffix);
    const size = (await segment.place.disk.stat(file))?.size;
    // The active segment may have grown during the call.
    if (size !== undefined && size >= writtenBytes && size <= segment.sizeBytes) continue;
    const reason = size === undefined ? 'the file is missing' : `the file has ${size} bytes instead of ${writtenBytes}`;
    return { offset: baseOffset, file, position: 0, reason };
  }
  return undefined;
}
