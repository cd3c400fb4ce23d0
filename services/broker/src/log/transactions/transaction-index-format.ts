import { crc32c, readInt16, readInt32, readInt64, writeInt32, writeInt64 } from '@naru/record';
import type { AbortedTransaction, EndOffset } from '../log-types.ts';

export const transactionIndexSuffix = '.txnindex';

/**
 * Kafka's transaction index (AbortedTxn), ordered by marker offset. Numbers are big endian:
 *
 *   version i16 · producerId i64 · firstOffset i64 · markerOffset i64 · lastStableOffset i64
 *
 * Naru appends the end offset of the segment and a CRC-32C of all preceding bytes. Kafka ignores trailing bytes that
 * are shorter than an entry. The trailer prevents the use of a file that is corrupt or older than the segment: a
 * missing entry would expose aborted records, and an extra entry would hide committed records.
 */
const entryBytes = 34;
const endBytes = 8;
const restBytes = endBytes + 4;
const version = 0;

export function encodeTransactionIndex(aborted: readonly AbortedTransaction[], segmentEnd: EndOffset): Uint8Array {
  const bytes = Buffer.alloc(aborted.length * entryBytes + restBytes);
  let at = 0;
  for (const { producerId, firstOffset, markerOffset, lastStableOffset } of aborted) {
    writeInt64(bytes, at + 2, producerId);
    writeInt64(bytes, at + 10, firstOffset);
    writeInt64(bytes, at + 18, markerOffset);
    writeInt64(bytes, at + 26, lastStableOffset);
    at += entryBytes;
  }
  writeInt64(bytes, at, segmentEnd);
  writeInt32(bytes, at + endBytes, crc32c(bytes.subarray(0, at + endBytes)));
  return bytes;
}

/** Returns undefined when the bytes are not the index of a segment that ends at `segmentEnd`. */
export function decodeTransactionIndex(bytes: Uint8Array, segmentEnd: EndOffset): AbortedTransaction[] | undefined {
  const restAt = bytes.length - restBytes;
  if (restAt < 0 || restAt % entryBytes !== 0) return undefined;
  if (readInt32(bytes, restAt + endBytes) >>> 0 !== crc32c(bytes.subarray(0, restAt + endBytes))) return undefined;
  if (readInt64(bytes, restAt) !== segmentEnd) return undefined;
  const aborted: AbortedTransaction[] = [];
  for (let at = 0; at < restAt; at += entryBytes) {
    if (readInt16(bytes, at) !== version) return undefined;
    aborted.push({
      producerId: readInt64(bytes, at + 2),
      firstOffset: readInt64(bytes, at + 10),
      markerOffset: readInt64(bytes, at + 18),
      lastStableOffset: readInt64(bytes, at + 26),
    });
  }
  return aborted;
}
