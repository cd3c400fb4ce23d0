import type { Disk } from '@naru/runtime';
import { baseOffsetsIn, logSuffix, segmentName } from '../segment/segment.ts';
import { swapSuffix } from '../segment/segment-swap.ts';
import type { EarlierLog } from './earlier-log.ts';
import { unconvertedLogStart } from './unconverted.ts';

/**
 * The log start offset of formats 1 to 3. A deletion left it in the name of a `.logstart` file, in the checkpoint of
 * the data directory, and as the start of the first leader epoch. One wrong number must not delete records (row 64), so
 * an offset within the segments needs two sources. Any one source explains why earlier segments are missing.
 */
export async function logStartOf(disk: Disk, log: EarlierLog, firstEpochStart: number | undefined): Promise<number> {
  const { directory, files, checkpointedStart } = log;
  const marked = unconvertedLogStart(files);
  const [first, next = Number.POSITIVE_INFINITY] = baseOffsetsIn(files.map((name) => name.replace(swapSuffix, '')));
  // Without an epoch checkpoint, nothing contradicts the marker file of a log that has batches.
  const hasBatches = async (): Promise<boolean> =>
    marked > 0 && Boolean((await disk.stat(`${directory}/${segmentName(first ?? 0)}${logSuffix}`))?.size);
  const third = firstEpochStart ?? ((await hasBatches()) ? marked : 0);
  const [highest = 0, second = 0] = [marked, checkpointedStart, third].sort((a, b) => b - a);
  // Without the marker file, the deletion was completed, which leaves the offset in the first segment.
  return Math.max(second <= next ? second : Math.min(second, marked), Math.min(first ?? highest, highest));
}
