/** Encodes integers from 0 to 2^53 as Java longs. */
export function int64(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(values.length * 8);
  values.forEach((value, i) => {
    bytes.writeUInt32BE(Math.floor(value / 2 ** 32), i * 8);
    bytes.writeUInt32BE(value % 2 ** 32, i * 8 + 4);
  });
  return bytes;
}

/** Throws for a number that is negative or too large. A negative offset counts from the end. */
export function readInt64(bytes: Buffer, offset: number): number {
  const start = offset < 0 ? bytes.length + offset : offset;
  if (start < 0 || start + 8 > bytes.length) throw new RangeError(`a timestamp does not fit in ${bytes.length} bytes`);
  const value = bytes.readUInt32BE(start) * 2 ** 32 + bytes.readUInt32BE(start + 4);
  if (!Number.isSafeInteger(value)) throw new RangeError('a timestamp is negative or too large');
  return value;
}

export function int32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeInt32BE(value);
  return bytes;
}
