import type { PemEncryption } from './private-key.ts';

export interface PemBlock {
  readonly label: string;
  readonly bytes: Buffer;
  readonly encryption: PemEncryption | undefined;
}

/** The length of the initialization vector is fixed, because no line break may separate it from the data. */
const encryptionHeaders =
  /^Proc-Type:4,ENCRYPTEDDEK-Info:(?:((?:DES|RC2)[\w-]*),([\dA-F]{16})|([\w-]+),([\dA-F]{32}))/i;

/**
 * PEM consists of ASCII characters, so it needs no decoding: all other bytes are ignored, whichever tools have written
 * the parts of a file. Environment variables and JSON often contain line breaks as `\n`.
 */
export function asciiOf(bytes: Buffer): string {
  const text = Buffer.from(bytes.filter((byte) => byte > 0 && byte < 0x80)).toString('latin1');
  // Without the lookbehind, a long run of backslashes would take quadratic time.
  return text.replace(/(?<!\\)\\+[rn]/g, '\n');
}

/**
 * Returns the blocks of a text, and ignores what is between them and lines that are commented out. Line breaks are
 * optional, because properties files often join the lines. Throws a `RangeError` if a block is incomplete.
 */
export function readPem(text: string): PemBlock[] {
  const [, ...parts] = text.replace(/^[ \t]*#.*/gm, '').split('-----BEGIN ');
  return parts.map((part) => {
    const label = /^[A-Z\d #]{0,40}/.exec(part)?.[0] ?? '';
    const end = part.indexOf(`-----END ${label}-----`);
    if (end < 0) throw new RangeError(`it is incomplete: BEGIN ${label} has no END line`);
    const content = part.slice(label.length + '-----'.length, end).replace(/[\s\\]+/g, '');
    const [headers = '', ...groups] = encryptionHeaders.exec(content) ?? [];
    const [cipher, iv = ''] = groups.filter((group) => group !== undefined);
    return {
      label,
      bytes: Buffer.from(content.slice(headers.length), 'base64'),
      encryption: cipher === undefined ? undefined : { cipher: cipher.toLowerCase(), iv: Buffer.from(iv, 'hex') },
    };
  });
}
