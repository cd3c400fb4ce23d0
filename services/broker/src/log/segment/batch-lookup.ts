import { type BatchHeader, batchHeaderBytes } from '@naru/record';
import { ignoreFullDisk } from '../shortage.ts';
import type { Segment } from './segment.ts';
import { headerAt } from './stored-header.ts';

/**
 * Returns the header of the last batch in the segment that ends before `offset`. Returns undefined if there is no such
 * batch, and `unreadable` if the search encounters an invalid header.
 */
export async function batchBefore(segment: Segment, offset: number): Promise<BatchHeader | 'unreadable' | undefined> {
  const file = await segment.file();
  let position = (await segment.content()).offsets.positionFor(offset - 1);
  let last: BatchHeader | undefined;
  while (position < segment.sizeBytes) {
    const header = await headerAt(file, position);
    if (header === undefined || header.sizeBytes < batchHeaderBytes) return 'unreadable';
    if (header.lastOffset >= offset) break;
    last = header;
    position += header.sizeBytes;
  }
  return last;
}

/**
 * Checks the largest timestamp of a closed segment, which comes from the time index, a file without a checksum. The
 * indexed batch and the last batch of the segment must confirm the timestamp. Otherwise the indexes are rebuilt from
 * all batches (row 64), and the function returns false.
 */
export async function confirmLargestTimestamp(segment: Segment): Promise<boolean> {
  const { maxTimestampMs, maxTimestampOffset } = await segment.content();
  const named = await batchBefore(segment, maxTimestampOffset + 1);
  const last = await batchBefore(segment, segment.nextOffset);
  const isNamed =
    named === undefined ? maxTimestampMs < 0 : named !== 'unreadable' && named.maxTimestampMs === maxTimestampMs;
  const isNewer =
    last === 'unreadable' || (last !== undefined && last.recordsCount > 0 && last.maxTimestampMs > maxTimestampMs);
  if (isNamed && !isNewer) return true;
  await segment.rebuildIndexes();
  await ignoreFullDisk(segment.writeIndexes());
  return false;
}

/** The largest timestamp of a segment. It is confirmed once after the indexes were read from their files (L8). */
export async function largestTimestamp(segment: Segment): Promise<number> {
  const content = await segment.content();
  if (!content.isMaxTimestampConfirmed && !(await confirmLargestTimestamp(segment))) {
    return (await segment.content()).maxTimestampMs;
  }
  content.isMaxTimestampConfirmed = true;
  return content.maxTimestampMs;
}
