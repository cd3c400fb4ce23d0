import { ConfigError } from './config-error.ts';

/**
 * Decodes a text file saved as UTF-8 or UTF-16 (Windows PowerShell's `>`). UTF-16 is recognized by a byte-order mark,
 * or by zeros in every second of the first four bytes. The mark is removed. Throws `ConfigError` for other encodings.
 */
export function decodeText(bytes: Uint8Array): string {
  const text = decodeUnicode(bytes);
  if (text === undefined) throw new ConfigError('', 'this is not text in UTF-8 or UTF-16: save the file as UTF-8');
  return text;
}

/** Returns undefined if the bytes are neither UTF-8 nor UTF-16. */
export function decodeUnicode(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder(utf16Of(bytes) ?? 'utf-8', { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** ISO-8859-1 is the encoding of Java's configuration files. */
export function decodeLatin1(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}

function utf16Of(bytes: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  const [first, second, third, fourth] = bytes;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0 && third !== 0 && fourth === 0)) {
    return 'utf-16le';
  }
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0 && third === 0 && fourth !== 0)) {
    return 'utf-16be';
  }
  return undefined;
}
