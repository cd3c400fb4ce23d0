import type { ConsumerRecord } from '@naru/client';
import type { Content, NewContent, RecordView } from '../api-types.ts';

/** The maximum number of bytes of a key or value in a list of records. */
const shownBytes = 2_048;
/** The maximum number of headers shown for one record, and of bytes for each header. */
const headersMax = 50;
const headerBytes = 512;

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Control characters that are rare in text. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for them.
const controls = /[\u0000-\u0008\u000b\u000c\u000e-\u001f]/g;
/**
 * The maximum share of control characters in text. Short binary values are often valid UTF-8, but have more of them.
 */
const controlShareMax = 0.1;

/** Detects whether bytes are text, and truncates them to `bytesMax`. */
export function contentOf(bytes: Uint8Array | null, bytesMax: number = shownBytes): Content | null {
  if (bytes === null) return null;
  const isCut = bytes.length > bytesMax;
  const shown = isCut ? bytes.subarray(0, bytesMax) : bytes;
  const text = textOf(isCut ? withoutPartOfCharacter(shown) : shown);
  if (text !== undefined) return { bytes: bytes.length, isCut, kind: 'text', text };
  return { bytes: bytes.length, isCut, kind: 'binary', text: Buffer.from(shown).toString('hex') };
}

function textOf(bytes: Uint8Array): string | undefined {
  try {
    const text = utf8.decode(bytes);
    const isBinary = text.includes('\0') || (text.match(controls)?.length ?? 0) > text.length * controlShareMax;
    return isBinary ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Truncation may split a character of up to four bytes. */
function withoutPartOfCharacter(bytes: Uint8Array): Uint8Array {
  for (let length = 1; length <= Math.min(4, bytes.length); length++) {
    const byte = bytes[bytes.length - length] as number;
    if (byte < 0x80) return bytes;
    if (byte < 0xc0) continue;
    const needed = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2;
    return needed > length ? bytes.subarray(0, bytes.length - length) : bytes;
  }
  return bytes;
}

export function bytesOf(content: NewContent | null): Uint8Array | null {
  return content === null ? null : Buffer.from(content.text, content.kind === 'text' ? 'utf8' : 'hex');
}

/** `bytesMax` limits the key, the value and each header. The default keeps a list of records small. */
export function recordView(record: ConsumerRecord, bytesMax?: number): RecordView {
  const { partition, offset, timestamp, key, value, headers } = record;
  return {
    partition,
    offset: Number(offset),
    timestampMs: timestamp,
    key: contentOf(key, bytesMax),
    value: contentOf(value, bytesMax),
    headers: headers
      .slice(0, bytesMax === undefined ? headersMax : undefined)
      .map(([name, bytes]) => [name, contentOf(bytes, bytesMax ?? headerBytes)]),
  };
}
