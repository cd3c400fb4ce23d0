import { batchHeaderBytes } from '@naru/record';
import type { DiskFile } from '@naru/runtime';
import type { SegmentContent } from './segment-content.ts';
import { headerAt, headerIn } from './stored-header.ts';

const readBytesMax = 1024 * 1024;

/** The last entry of each index must describe a batch of this file, which rules out the indexes of another log. */
export async function indexesMatch(
  file: DiskFile,
  content: SegmentContent,
  indexIntervalBytes: number,
): Promise<boolean> {
  const { offsets, maxTimestampMs, maxTimestampOffset } = content;
  if (offsets.last !== undefined) {
    const indexed = await headerAt(file, offsets.last.position);
    if (indexed?.lastOffset !== offsets.last.offset) return false;
    if (indexed.recordsCount > 0 && indexed.maxTimestampMs > maxTimestampMs) return false;
  }
  if (maxTimestampOffset < 0) return true;
  const position = offsets.positionFor(maxTimestampOffset);
  // One read usually covers the batches between two entries.
  const near = await file.read(position, Math.min(indexIntervalBytes, readBytesMax) + batchHeaderBytes);
  for (let at = 0; ; ) {
    const header = headerIn(near.subarray(at)) ?? (await headerAt(file, position + at));
    if (header === undefined || header.sizeBytes < batchHeaderBytes) return false;
    if (header.lastOffset >= maxTimestampOffset)
      return header.lastOffset === maxTimestampOffset && header.maxTimestampMs === maxTimestampMs;
    at += header.sizeBytes;
  }
}
