import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** The bytes are not text in their encoding. The message quotes nothing, because they may be a secret. */
export class TextError extends Error {
  override readonly name = 'TextError';
}

export interface Decoding {
  /** The declared encoding, as a label of the WHATWG's Encoding Standard. An unknown one is a `RangeError`. */
  readonly encoding?: string;
  /** Whether invalid bytes become U+FFFD. */
  readonly isLossy?: boolean;
}

/** Converters decode each record, and a new decoder would take longer than that. */
const strictUtf8 = new TextDecoder('UTF-8', { fatal: true });

/**
 * Turns the bytes of a file or a body into text. A byte-order mark selects the encoding, and is removed. Other bytes
 * are in the declared encoding, or else in UTF-8. Throws a `TextError` if they are invalid. Undeclared text may not
 * have zeros either, because UTF-16 without a mark is often valid as UTF-8.
 */
export function decodeText(bytes: Uint8Array, { encoding, isLossy = false }: Decoding = {}): string {
  const label = getBOMEncoding(bytes) ?? encoding ?? 'UTF-8';
  const decoder = label === 'UTF-8' && !isLossy ? strictUtf8 : new TextDecoder(label, { fatal: !isLossy });
  let text: string | undefined;
  try {
    // Without `stream`, some versions of Node decode windows-1252 as ISO-8859-1, and lose the euro sign.
    text = decoder.decode(bytes, { stream: decoder.encoding === 'windows-1252' });
  } catch {
    // Zeros are the more helpful cause.
  }
  if (encoding === undefined && (decoder.encoding === 'utf-8' ? bytes.includes(0) : text?.includes('\0')))
    throw new TextError('it has zero bytes, like UTF-16 without a byte-order mark: save it as UTF-8');
  if (text === undefined) throw new TextError(`it is not valid ${decoder.encoding.toUpperCase()}: save it as UTF-8`);
  return text;
}

/** The encoding that the first bytes of a text name, and the number of these bytes. */
export interface ByteOrderMark {
  readonly encoding: 'UTF-8' | 'UTF-16LE' | 'UTF-16BE';
  readonly length: number;
}

/** For readers that need positions in the bytes. Returns undefined if they do not begin with a complete mark. */
export function byteOrderMarkOf(bytes: Uint8Array): ByteOrderMark | undefined {
  const encoding = getBOMEncoding(bytes)?.toUpperCase() as ByteOrderMark['encoding'] | undefined;
  return encoding && { encoding, length: encoding === 'UTF-8' ? 3 : 2 };
}
