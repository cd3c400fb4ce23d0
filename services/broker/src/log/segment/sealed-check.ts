import type { BatchHeader } from '@naru/record';
import type { DiskFile } from '@naru/runtime';
import type { FileProofs } from '../files/file-proofs.ts';
import { ignoreFullDisk } from '../shortage.ts';
import { type BadBatch, isOriginal, type ScanResult, scanBatches } from './batch-scan.ts';
import { offsetIndexEntryBytes } from './offset-index.ts';
import { indexSuffix, logSuffix, type Segment } from './segment.ts';
import { headerAt } from './stored-header.ts';

/**
 * Checks that a closed segment that recovery does not scan ends where the next segment starts. If it does not, the file
 * was truncated or the following segments are missing (row 68). Reads only the batches from the last index entry
 * onwards, unless the index is unusable. Throws `DiskError`.
 */
export async function findWrongEnd(segment: Segment): Promise<BadBatch | undefined> {
  const { baseOffset: offset, nextOffset, mayHaveGaps } = segment;
  const isRight = (scan: ScanResult): boolean => scan.bad === undefined && scan.nextOffset === nextOffset;
  const position = await lastIndexedPosition(segment);
  if (position !== undefined) {
    const from = { position, offset, mayHaveGaps: true };
    if (isRight(await withFile(segment, logSuffix, (file) => scanBatches(file, from, () => undefined)))) {
      return undefined;
    }
  }
  const from = { position: 0, offset, mayHaveGaps };
  const scan = await withFile(segment, logSuffix, (file) => scanBatches(file, from, () => undefined));
  if (isRight(scan)) {
    await segment.rebuildIndexes();
    await ignoreFullDisk(segment.writeIndexes());
    return undefined;
  }
  const reason = `the segment ends at offset ${scan.nextOffset}, but the next one starts at ${nextOffset}`;
  return scan.bad ?? { offset: Math.min(scan.nextOffset, nextOffset), position: scan.position, reason };
}

/**
 * Checks that a cleaned segment was not replaced by a version from before the cleaning. That version may have records
 * whose tombstone or ABORT marker was removed since then. An earlier release cleans without updating the counts, but it
 * never adds records. Throws `DiskError`.
 */
export async function findOlderVersion(segment: Segment): Promise<BadBatch | undefined> {
  const cleaned = segment.place.mark.countsOf(segment);
  if (cleaned?.recordsCount === undefined || cleaned.sizeBytes === segment.sizeBytes) return undefined;
  const from = { position: 0, offset: segment.baseOffset, end: segment.sizeBytes, mayHaveGaps: true };
  let count = 0;
  await withFile(segment, logSuffix, (file) =>
    scanBatches(file, from, ({ recordsCount }) => {
      count += recordsCount;
      return undefined;
    }),
  );
  if (count <= cleaned.recordsCount) return undefined;
  const reason = `the segment is an older version: it has ${count} records, but compaction left ${cleaned.recordsCount}`;
  return { offset: segment.baseOffset, position: 0, reason };
}

/**
 * Checks that a segment starts with the batch that this log wrote to it (row 98). `scanned` saves the read if it is
 * that batch. Throws `DiskError`.
 */
export async function findForeignStart(
  segment: Segment,
  proofs: FileProofs,
  scanned?: BatchHeader,
): Promise<BadBatch | undefined> {
  const { baseOffset: offset, mayHaveGaps, isEmpty, sizeBytes } = segment;
  if (isEmpty || (scanned?.baseOffset === offset && proofs.isStartOf(segment, scanned.crc))) return undefined;
  return withFile(segment, logSuffix, async (file) => {
    const first = await headerAt(file, 0);
    // Compaction and salvage replace batches.
    if (first?.baseOffset !== offset || first.recordsCount === 0 || (mayHaveGaps && !isOriginal(first)))
      return undefined;
    if (proofs.isStartOf(segment, first.crc)) return undefined;
    // A corrupt batch says nothing about its origin, and is reported when it is read.
    const end = Math.min(first.sizeBytes, sizeBytes);
    const { position } = await scanBatches(file, { position: 0, offset, end, mayHaveGaps }, () => undefined);
    if (position === 0) return undefined;
    proofs.adoptStart(segment, first.crc);
    const reason = 'the segment belongs to another log or history; if it is the right file, delete its .proof file';
    return proofs.isStartOf(segment, first.crc) ? undefined : { offset, position: 0, reason };
  });
}

/** Returns undefined when the index is missing or cannot be the index of this segment. */
async function lastIndexedPosition(segment: Segment): Promise<number | undefined> {
  const size = (await segment.place.disk.stat(segment.path(indexSuffix)))?.size;
  if (size === undefined || size % offsetIndexEntryBytes !== 0) return undefined;
  if (size === 0) return 0;
  const bytes = await withFile(segment, indexSuffix, (file) => file.read(size - 4, 4));
  const position = Buffer.from(bytes).readInt32BE();
  return position >= 0 && position < segment.sizeBytes ? position : undefined;
}

/** Opens its own file handle, so that startup does not leave every segment open. */
async function withFile<T>(segment: Segment, suffix: string, read: (file: DiskFile) => Promise<T>): Promise<T> {
  const file = await segment.place.disk.open(segment.path(suffix));
  try {
    return await read(file);
  } finally {
    await file.close();
  }
}
