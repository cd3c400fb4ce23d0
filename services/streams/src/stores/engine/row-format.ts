// A row's value on disk: the store's value, its timestamp as a double, and a checksum of the key and both. SQLite has
// no checksums, and a flipped bit in an aggregate would reach the changelog with the next update.
import type { Row } from '../rows.ts';
import { ChecksumError } from './sqlite.ts';

export const trailerBytes = 12;

const basis = 0x811c9dc5 | 0;

/** Writes the checksum of a row whose key directly precedes its value. */
export function seal(bytes: Buffer, start: number, end: number): void {
  bytes.writeInt32LE(checksum(basis, bytes, start, end - 4), end - 4);
}

/** The value begins at `start`. */
export function readRow(key: Buffer, bytes: Buffer, start = 0): Row<Buffer> {
  const end = bytes.length - trailerBytes;
  const ofKey = checksum(basis, key, 0, key.length);
  if (end < start || bytes.readInt32LE(end + 8) !== checksum(ofKey, bytes, start, end + 8))
    throw new ChecksumError('a row does not match its checksum');
  return { value: bytes.subarray(start, end), timestamp: bytes.readDoubleLE(end) };
}

export function blobOf(column: unknown): Buffer {
  if (!(column instanceof Uint8Array)) throw new ChecksumError('a row has no bytes');
  return Buffer.from(column.buffer, column.byteOffset, column.length);
}

/** FNV-1a: for short rows it is faster than a call into native code. */
function checksum(before: number, bytes: Buffer, start: number, end: number): number {
  let hash = before;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return hash;
}
