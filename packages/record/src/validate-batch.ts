import {
  attributeBits,
  type BatchHeader,
  batchHeaderBytes,
  batchLayout,
  batchLengthPrefixBytes,
  computeBatchCrc,
  currentMagic,
  none,
  readBatchHeader,
  readInt16,
  readInt32,
} from './batch-header.ts';
import { compressions } from './compression.ts';

export type InvalidBatchReason =
  /** The bytes end before the batch does. */
  | 'truncated'
  /** The stated length is shorter than a batch header. */
  | 'bad-length'
  | 'too-large'
  /** Message formats 0 and 1, which Kafka 4 does not accept either (KIP-724). */
  | 'unsupported-magic'
  | 'bad-magic'
  | 'bad-crc'
  | 'bad-compression'
  | 'bad-count'
  | 'bad-last-offset-delta'
  /** An offset, timestamp or producer id is not a safe integer, or negative where it must not be. */
  | 'bad-number'
  /** Only brokers may write control batches. */
  | 'control-batch';

export type BatchValidation =
  | { readonly kind: 'valid'; readonly header: BatchHeader; readonly end: number }
  | { readonly kind: 'invalid'; readonly reason: InvalidBatchReason; readonly message: string };

export interface BatchLimits {
  /** The largest accepted batch (`max.message.bytes`). */
  readonly maxBatchBytes: number;
  /**
   * `producer`: offsets must be consecutive, and control batches are rejected. `log`: a stored batch, from which
   * compaction may have removed records.
   */
  readonly source: 'producer' | 'log';
}

/**
 * Validates length, magic, CRC and header of the batch at `position`, as a broker does before it appends or serves it.
 * Costs one CRC: the records are not parsed, and nothing is copied.
 */
export function validateBatch(bytes: Uint8Array, position: number, limits: BatchLimits): BatchValidation {
  const left = bytes.length - position;
  if (left < batchLengthPrefixBytes) return invalid('truncated', `${left} bytes are too few for a batch`);
  const size = batchLengthPrefixBytes + readInt32(bytes, position + batchLayout.batchLength);
  // The magic is checked before the length: message sets of formats 0 and 1 have it in the same place but are shorter.
  if (left > batchLayout.magic) {
    const magic = bytes[position + batchLayout.magic] as number;
    if (magic < currentMagic) return invalid('unsupported-magic', `message format ${magic} is not supported, only 2`);
    if (magic > currentMagic) return invalid('bad-magic', `unknown message format ${magic}`);
  }
  if (size < batchHeaderBytes) return invalid('bad-length', `a batch of ${size} bytes is shorter than its header`);
  if (size > limits.maxBatchBytes) {
    return invalid('too-large', `a batch of ${size} bytes is larger than ${limits.maxBatchBytes}`);
  }
  if (size > left) return invalid('truncated', `a batch of ${size} bytes, but only ${left} are available`);
  const crc = computeBatchCrc(bytes, position, size);
  const stored = readInt32(bytes, position + batchLayout.crc) >>> 0;
  if (crc !== stored) return invalid('bad-crc', `the batch states CRC ${hex(stored)}, but its bytes have ${hex(crc)}`);
  return validateHeader(bytes, position, limits.source);
}

function validateHeader(bytes: Uint8Array, position: number, source: BatchLimits['source']): BatchValidation {
  const codec = readInt16(bytes, position + batchLayout.attributes) & attributeBits.compression;
  if (codec >= compressions.length) return invalid('bad-compression', `unknown compression type ${codec}`);
  const header = readBatchHeader(bytes, position);
  const { recordsCount, lastOffsetDelta } = header;
  if (recordsCount < 0) return invalid('bad-count', `${recordsCount} records`);
  if (lastOffsetDelta < 0) return invalid('bad-last-offset-delta', `last offset delta ${lastOffsetDelta}`);
  if (source === 'producer') {
    if (recordsCount === 0) return invalid('bad-count', 'a batch without records');
    if (lastOffsetDelta !== recordsCount - 1) {
      return invalid('bad-last-offset-delta', `last offset delta ${lastOffsetDelta} with ${recordsCount} records`);
    }
    if (header.isControl) return invalid('control-batch', 'clients must not write control batches');
  }
  if (!hasValidNumbers(header)) return invalid('bad-number', 'offset, timestamp or producer id out of range');
  return { kind: 'valid', header, end: position + header.sizeBytes };
}

/** The last check of `validateBatch`. A batch with the reason `bad-number` has passed all others. */
export function hasValidNumbers(header: BatchHeader): boolean {
  return (
    header.baseOffset >= 0 &&
    Number.isSafeInteger(header.lastOffset) &&
    isTimestamp(header.baseTimestampMs) &&
    isTimestamp(header.maxTimestampMs) &&
    header.producerId >= none &&
    Number.isSafeInteger(header.producerId)
  );
}

function isTimestamp(timestampMs: number): boolean {
  return timestampMs >= none && Number.isSafeInteger(timestampMs);
}

function invalid(reason: InvalidBatchReason, message: string): BatchValidation {
  return { kind: 'invalid', reason, message };
}

function hex(crc: number): string {
  return crc.toString(16).padStart(8, '0');
}
