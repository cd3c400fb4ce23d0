/**
 * Bytes as a string with one character for each. Such strings have the order of the bytes and can be keys of a Map.
 * Unlike a Buffer they cannot change, take little room, and never keep a whole fetch response alive.
 */
export type ByteText = string;

export function textOf(bytes: Buffer): ByteText {
  return bytes.toString('latin1');
}

export function bytesOf(text: ByteText): Buffer {
  // SQLite takes a blob without an address for NULL.
  const bytes = text === '' ? Buffer.allocUnsafe(1).subarray(0, 0) : Buffer.allocUnsafe(text.length);
  writeText(text, bytes, 0);
  return bytes;
}

/** Up to this length a loop is faster than a call into Node. */
const loopMax = 32;

/** Returns the offset after the text. */
export function writeText(text: ByteText, target: Buffer, offset: number): number {
  const { length } = text;
  if (length > loopMax) target.write(text, offset, 'latin1');
  else for (let i = 0; i < length; i++) target[offset + i] = text.charCodeAt(i);
  return offset + length;
}
