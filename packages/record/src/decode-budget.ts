import { type Compression, decompress } from './compression.ts';
import { RecordError } from './errors.ts';

/**
 * The cost charged for a record or header in addition to its bytes. Millions of empty elements compress to almost
 * nothing, and reading one takes about as long as decompressing this many bytes.
 */
export const elementBytes = 64;

/** A batch may always decode to this multiple of its size, which is enough for the smallest records uncompressed. */
const expansionAllowed = 12;

/** Default limit for the decoded size of a batch in a broker's process: a few tens of milliseconds of work. */
export const decodedBatchBytesMax = 16 * 1024 * 1024;

/**
 * Limits the work of decoding untrusted batches. The decoded size of a batch is the size of its decompressed content,
 * plus `elementBytes` for each record and each header. `RecordReader` enforces the per-batch limit. Its caller checks
 * `isSpent` before each batch, so the total can be exceeded by one batch.
 */
export class DecodeBudget {
  /** The decoded size of all batches so far, including rejected batches. */
  spentBytes = 0;
  /** The part of `spentBytes` that decompression has allocated. */
  decompressedBytes = 0;
  readonly totalBytesMax: number;
  readonly #batchBytesMax: number;

  constructor(totalBytesMax: number, batchBytesMax: number = decodedBatchBytesMax) {
    this.totalBytesMax = totalBytesMax;
    this.#batchBytesMax = batchBytesMax;
  }

  get isSpent(): boolean {
    return this.spentBytes >= this.totalBytesMax;
  }

  /** The limit for the decoded size of a batch of `sizeBytes`. */
  limitFor(sizeBytes: number): number {
    return Math.max(this.#batchBytesMax, expansionAllowed * sizeBytes);
  }

  /** Throws `RecordError`. A failure counts as `maxBytes`, because the decoder may have produced that much. */
  decompress(compression: Compression, bytes: Uint8Array, maxBytes: number): Uint8Array {
    let producedBytes = maxBytes;
    try {
      const content = decompress(compression, bytes, maxBytes);
      producedBytes = content.length;
      return content;
    } finally {
      this.spentBytes += producedBytes;
      if (compression !== 'none') this.decompressedBytes += producedBytes;
    }
  }

  /** Charges records or headers against the `roomBytes` of their batch, and returns the remaining budget. */
  takeElements(count: number, roomBytes: number): number {
    const bytes = count * elementBytes;
    if (bytes > roomBytes) throw new RecordError('too-large', 'the batch has too many records and headers');
    this.spentBytes += bytes;
    return roomBytes - bytes;
  }
}
