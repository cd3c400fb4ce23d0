import type { Disk } from '@naru/runtime';
import { writeDamageMark } from './files/damage-mark.ts';
import type { LogStartSources } from './log-start.ts';
import { logStartSuffix } from './log-start-mark.ts';
import type { LogDamage } from './log-types.ts';
import { logSuffix, type Segment, segmentName } from './segment/segment.ts';

/**
 * Called before recovery. Detects that the first segments of a log, or all its segments, are missing (row 68). A
 * comparison with another replica cannot detect this, because the log still ends at the correct offset. As a leader,
 * the replica would advance the log start offset of its followers.
 *
 * A deletion of records is recorded in three places (`LogStartSources`), and any one of them proves that the deletion
 * was intended. If there is no such record, the log is marked as damaged, and an empty segment replaces the missing
 * segments, so that the log has an intact part like every damaged log. `hasExisted` is true if the log was opened
 * before and therefore had a segment.
 */
export async function markLostStart(
  { disk, directory }: { readonly disk: Disk; readonly directory: string },
  { marked = 0, checkpointed, firstEpochStart = 0, baseOffsets: [first] }: LogStartSources,
  hasExisted: boolean,
): Promise<LogDamage | undefined> {
  const deletedBelow = Math.max(marked, checkpointed, firstEpochStart);
  if (first === undefined ? !hasExisted : first <= deletedBelow) return undefined;
  const reason =
    first === undefined
      ? 'all segments of the log are missing'
      : `the segments with offsets ${deletedBelow} to ${first} are missing; if they were deleted on purpose, ` +
        `create the empty file ${segmentName(first)}${logStartSuffix} beside the others and restart the broker`;
  const offset = first === undefined ? marked : deletedBelow;
  const file = `${directory}/${segmentName(offset)}${logSuffix}`;
  const damage = { offset, file, position: 0, reason };
  await writeDamageMark(disk, directory, damage);
  await (await disk.open(file, { create: true })).close();
  return damage;
}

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
