import { type BatchHeader, batchesOf } from '@naru/record';
import { isDiskError, releaseAll } from '@naru/runtime';
import { StorageError } from '../log-errors.ts';
import type { PartitionLog } from '../partition-log.ts';
import { isOriginal } from '../segment/batch-scan.ts';
import { readStoredBatches, type StoredBatches } from './stored-batches.ts';

/** Bounds what another broker reads for one comparison. */
const digestBytesMax = 4 * 1_048_576;
export const digestReadBytes = 262_144;

/**
 * A checksum of consecutive batches, which does not depend on the boundaries of segments. Replicas compact their logs
 * independently, so it starts again after a gap and after a batch that compaction has changed.
 */
export class BatchDigest {
  offset = 0;
  endOffset = 0;
  value = 0;
  #sizeBytes = 0;

  get isEmpty(): boolean {
    return this.#sizeBytes === 0;
  }

  get isFull(): boolean {
    return this.#sizeBytes >= digestBytesMax;
  }

  /** The caller has verified the CRC of the batch. */
  add(header: BatchHeader): void {
    if (!isOriginal(header)) {
      this.#startAt(header.lastOffset + 1);
      return;
    }
    if (header.baseOffset !== this.endOffset) this.#startAt(header.baseOffset);
    this.value = mix(mix(this.value, header.crc), header.partitionLeaderEpoch);
    this.endOffset = header.lastOffset + 1;
    this.#sizeBytes += header.sizeBytes;
  }

  #startAt(offset: number): void {
    this.offset = this.endOffset = offset;
    this.value = this.#sizeBytes = 0;
  }
}

/** Each step can be inverted, so one different word always changes the result. */
function mix(value: number, word: number): number {
  const product = Math.imul(value ^ word, 0x9e37_79b1);
  return product ^ (product >>> 15);
}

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
