import { isAscii, isUtf8 } from 'node:buffer';

/** Control characters that are rare in text. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for them.
const controls = /[\u0000-\u0008\u000b\u000c\u000e-\u001f]/g;
/** Short binary values are often valid UTF-8, but have a larger share of control characters. */
const controlShareMax = 0.1;
const sampleLength = 128;

/** Returns undefined if the bytes are not text. */
export function textOf(bytes: Buffer): string | undefined {
  if (bytes.includes(0)) return undefined;
  const text = isAscii(bytes) ? bytes.toString('latin1') : isUtf8(bytes) ? bytes.toString() : undefined;
  const sample = text?.slice(0, sampleLength) ?? '';
  return (sample.match(controls)?.length ?? 0) > sample.length * controlShareMax ? undefined : text;
}

/** Truncation may split a character of up to four bytes. */
export function withoutPartOfCharacter(bytes: Buffer): Buffer {
  for (let length = 1; length <= Math.min(4, bytes.length); length++) {
    const byte = bytes[bytes.length - length] as number;
    if (byte < 0x80) return bytes;
    if (byte < 0xc0) continue;
    const needed = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2;
    return needed > length ? bytes.subarray(0, bytes.length - length) : bytes;
  }
  return bytes;
}
