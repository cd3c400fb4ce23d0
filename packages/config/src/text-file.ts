import { ConfigError } from './config-error.ts';

/** The encoding that the first bytes of a text name, and the number of these bytes. */
export interface ByteOrderMark {
  readonly encoding: 'UTF-8' | 'UTF-16LE' | 'UTF-16BE';
  readonly length: number;
}

/** Returns undefined if the bytes do not begin with a complete byte-order mark. */
export function byteOrderMarkOf(bytes: Uint8Array): ByteOrderMark | undefined {
  if (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf) return { encoding: 'UTF-8', length: 3 };
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return { encoding: 'UTF-16LE', length: 2 };
  return bytes[0] === 0xfe && bytes[1] === 0xff ? { encoding: 'UTF-16BE', length: 2 } : undefined;
}

/** Recognizes UTF-16 without a byte-order mark by zeros in every second of the first four bytes. */
export function unmarkedUtf16Of(bytes: Uint8Array): 'UTF-16LE' | 'UTF-16BE' | undefined {
  if (bytes[0] && bytes[1] === 0 && bytes[2] && bytes[3] === 0) return 'UTF-16LE';
  return bytes[0] === 0 && bytes[1] && bytes[2] === 0 && bytes[3] ? 'UTF-16BE' : undefined;
}

/**
 * Decodes a text file saved as UTF-8 or UTF-16 (Windows PowerShell's `>`), and removes its byte-order mark. Throws
 * `ConfigError` for other encodings.
 */
export function decodeText(bytes: Uint8Array): string {
  const text = decodeUnicode(bytes);
  if (text === undefined) throw new ConfigError('', 'this is not text in UTF-8 or UTF-16: save the file as UTF-8');
  return text;
}

/** Returns undefined if the bytes are neither UTF-8 nor UTF-16. */
export function decodeUnicode(bytes: Uint8Array): string | undefined {
  const encoding = byteOrderMarkOf(bytes)?.encoding ?? unmarkedUtf16Of(bytes) ?? 'UTF-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** ISO-8859-1 is the encoding of Java's configuration files. */
export function decodeLatin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}
