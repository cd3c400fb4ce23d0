import { copyInto } from './engine/bytes.ts';

/** A time range. Both bounds are inclusive. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** A span before all timestamps. */
export const nowhere: Span = { from: -1, to: -1 };

/** The length of the key suffix, which is a timestamp and a sequence number for records with the same timestamp. */
export const timeBytes = 12;

/** The key in a window that begins at `time`, or of a record with that time. */
export function timedKey(key: Buffer, time: number, number = 0): Buffer {
  const bytes = keyWithTime(key, time, timeBytes);
  bytes.writeUInt32BE(number, key.length + 8);
  return bytes;
}

/** A key and a suffix that begins with a time. The caller writes the rest of the suffix. */
export function keyWithTime(key: Buffer, time: number, suffixBytes: number): Buffer {
  const bytes = Buffer.allocUnsafe(key.length + suffixBytes);
  copyInto(key, bytes, 0);
  writeTime(time, bytes, key.length);
  return bytes;
}

/** The key of a row in an index by time. `gap` bytes after the time are left to the caller. */
export function timeWithKey(time: number, key: Buffer, gap = 0): Buffer {
  const bytes = Buffer.allocUnsafe(8 + gap + key.length);
  writeTime(time, bytes, 0);
  copyInto(key, bytes, 8 + gap);
  return bytes;
}

export function writeTime(time: number, target: Buffer, offset: number): void {
  if (!(time >= 0 && time <= Number.MAX_SAFE_INTEGER))
    throw new RangeError(`${time} is not a timestamp in milliseconds since the epoch`);
  target.writeUInt32BE(Math.floor(time / 2 ** 32), offset);
  target.writeUInt32BE(time >>> 0, offset + 4);
}
