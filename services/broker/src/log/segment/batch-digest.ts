import type { BatchHeader } from '@naru/record';
import { isOriginal } from './batch-scan.ts';

/** Bounds what another broker reads for one comparison. */
export const digestBytesMax = 4 * 1_048_576;
/** After a restart, about this much of the end of a log is compared. */
export const endBytes = 65_536;

/**
 * A checksum of consecutive batches, which does not depend on the boundaries of segments. Replicas compact their logs
 * independently, so it starts again after a gap and after a batch that compaction has changed.
 */
export class BatchDigest {
  offset = 0;
  endOffset = 0;
  value = 0;
  sizeBytes = 0;

  get isEmpty(): boolean {
    return this.sizeBytes === 0;
  }

  get isFull(): boolean {
    return this.sizeBytes >= digestBytesMax;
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
    this.sizeBytes += header.sizeBytes;
  }

  #startAt(offset: number): void {
    this.offset = this.endOffset = offset;
    this.value = this.sizeBytes = 0;
  }
}

/** Each step can be inverted, so one different word always changes the result. */
function mix(value: number, word: number): number {
  const product = Math.imul(value ^ word, 0x9e37_79b1);
  return product ^ (product >>> 15);
}

/** The digest of the last `endBytes` of a scan, or of up to twice as much. */
export class EndDigest {
  digest = new BatchDigest();
  #next = new BatchDigest();

  add(header: BatchHeader): void {
    this.digest.add(header);
    this.#next.add(header);
    if (this.#next.sizeBytes >= endBytes) [this.digest, this.#next] = [this.#next, new BatchDigest()];
  }
}
