// A row's value on disk: the store's value, its timestamp as a double, and a checksum of the key and both. SQLite has
// no checksums, and a flipped bit in an aggregate would reach the changelog with the next update.
import { type ByteText, writeText } from './byte-text.ts';
import type { Entry } from './database.ts';
import { ChecksumError } from './sqlite.ts';

export const trailerBytes = 12;

/** Returns the offset after the row. */
export function writeRow({ key, value, timestamp }: Entry, target: Buffer, offset: number): number {
  const end = target.writeDoubleLE(timestamp, writeText(value ?? '', target, offset));
  return target.writeInt32LE(checksum(key, target, offset, end), end);
}

export function readRow(key: ByteText, column: unknown): Entry {
  const bytes = blobOf(column);
  const end = bytes.length - trailerBytes;
  if (end < 0 || bytes.readInt32LE(end + 8) !== checksum(key, bytes, 0, end + 8))
    throw new ChecksumError('a row does not match its checksum');
  return { key, value: bytes.toString('latin1', 0, end), timestamp: bytes.readDoubleLE(end) };
}

export function blobOf(column: unknown): Buffer {
  if (!(column instanceof Uint8Array)) throw new ChecksumError('a row has no bytes');
  return Buffer.from(column.buffer, column.byteOffset, column.length);
}

/** FNV-1a: for short rows it is faster than a call into native code. */
function checksum(key: ByteText, bytes: Buffer, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return hash;
}
