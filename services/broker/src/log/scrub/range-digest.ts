import { batchesOf } from '@naru/record';
import { isDiskError, releaseAll } from '@naru/runtime';
import { StorageError } from '../log-errors.ts';
import type { PartitionLog } from '../partition-log.ts';
import { BatchDigest, digestBytesMax } from '../segment/batch-digest.ts';
import { readStoredBatches, type StoredBatches } from './stored-batches.ts';

export const digestReadBytes = 262_144;

/**
 * Reads the batches that overlap a range, until the digest is full. Returns undefined if the log does not have the
 * range, cannot read it, or changes meanwhile. Reads and scrubbing report the faults of a disk.
 */
export async function digestOf(log: PartitionLog, offset: number, endOffset: number): Promise<BatchDigest | undefined> {
  const { truncationsCount, logEndOffset } = log;
  const digest = new BatchDigest();
  for (let next = offset, bytes = 0; next < endOffset && bytes < digestBytesMax; ) {
    const { records } = await readStoredBatches(log, next, digestReadBytes, logEndOffset).catch(nothing);
    for (const { header } of records.flatMap((chunk) => [...batchesOf(chunk)])) {
      if (next >= endOffset) break;
      digest.add(header);
      next = header.lastOffset + 1;
      bytes += header.sizeBytes;
    }
    releaseAll(records);
    if (records.length === 0 || log.truncationsCount !== truncationsCount) return undefined;
  }
  return digest;
}

function nothing(error: unknown): Pick<StoredBatches, 'records'> {
  if (isDiskError(error) || error instanceof StorageError) return { records: [] };
  throw error;
}
