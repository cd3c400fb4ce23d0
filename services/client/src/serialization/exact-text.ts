// Converts between text and bytes. `Buffer` replaces or drops what an encoding cannot represent, so that different
// values would become equal.
import { isAscii, isUtf8 } from 'node:buffer';

/** Throws if the bytes are not valid UTF-8. `fix` ends the message. */
export function fromUtf8(bytes: Buffer, fix: string): string {
  const text = bytes.toString();
  if (text.includes('\ufffd') && !isUtf8(bytes)) throw new TypeError(`the bytes are not valid UTF-8; ${fix}`);
  return text;
}

export const halfOfPair = 'half of a surrogate pair, which UTF-8 cannot represent; replace it with toWellFormed()';

/** Both functions throw instead of changing a value. */
interface TextEncoding {
  encode(text: string): Buffer;
  decode(bytes: Buffer): string;
}

const nameEncoding = "name their encoding, as in serdes.string('latin1'), or read them with serdes.bytes()";

const utf8: TextEncoding = {
  encode: (text) => {
    if (text.isWellFormed()) return Buffer.from(text);
    throw new TypeError(`the text has ${halfOfPair}`);
  },
  decode: (bytes) => fromUtf8(bytes, nameEncoding),
};

const base64 = { isText: (text: string) => /^[\w+/\s-]*(=[=\s]*)?$/.test(text) };
const utf16 = { isBytes: (bytes: Buffer) => bytes.length % 2 === 0 };
const latin1 = { isText: (text: string) => !/[\u0100-\uffff]/.test(text) };

/** The texts and bytes that each other encoding can represent, if that is not all of them. */
const limits: Readonly<Record<string, { isText?(text: string): boolean; isBytes?(bytes: Buffer): boolean }>> = {
  ascii: { isText: (text) => !/[\u0080-\uffff]/.test(text), isBytes: isAscii },
  base64,
  base64url: base64,
  binary: latin1,
  hex: { isText: (text) => text.length % 2 === 0 && !/[^\da-f]/i.test(text) },
  latin1,
  ucs2: utf16,
  utf16le: utf16,
};

/** Returns undefined if Node.js has no such encoding. */
export function textEncoding(name: BufferEncoding): TextEncoding | undefined {
  if (!Buffer.isEncoding(name)) return undefined;
  const limit = limits[name.toLowerCase().replace('-', '')];
  if (limit === undefined) return utf8;
  return {
    encode: (text) => {
      if (limit.isText?.(text) !== false) return Buffer.from(text, name);
      throw new TypeError(`the text is not valid in the encoding ${name}`);
    },
    decode: (bytes) => {
      if (limit.isBytes?.(bytes) !== false) return bytes.toString(name);
      throw new TypeError(`the bytes are not valid ${name}; ${nameEncoding}`);
    },
  };
}
