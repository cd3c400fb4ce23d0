/** The tags of ASN.1 that certificates use (X.690). */
export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utf8: 0x0c,
  printable: 0x13,
  t61: 0x14,
  ia5: 0x16,
  utcTime: 0x17,
  time: 0x18,
  general: 0x1b,
  universal: 0x1c,
  bmp: 0x1e,
  sequence: 0x30,
  set: 0x31,
  /** Context-specific and constructed, number 0. */
  context: 0xa0,
} as const;

/**
 * An ASN.1 value in BER (X.690). Unlike DER, which certificates use, BER allows indefinite lengths and fragmented
 * strings. Bouncy Castle and NSS use both in PKCS #12 files.
 */
export interface BerValue {
  readonly tag: number;
  readonly content: Buffer;
  /** The encoded value, including its tag and length. */
  readonly bytes: Buffer;
  /** The values inside a constructed value. */
  readonly fields: readonly BerValue[];
}

const constructed = 0x20;
const withoutLength = 0x80;
const depthMax = 32;

/** Reads the value at the start of `bytes`. Throws a `RangeError` if it is malformed. */
export function readBer(bytes: Buffer, depth = 0): BerValue {
  if (depth > depthMax) throw new RangeError('not BER: values are nested too deeply');
  const [tag, first] = [bytes.readUInt8(0), bytes.readUInt8(1)];
  const isOpen = first === withoutLength;
  const lengthBytes = first > withoutLength ? first & 0x7f : 0;
  if (lengthBytes > 4 || (isOpen && (tag & constructed) === 0)) throw new RangeError('not BER: an invalid length');
  const start = 2 + lengthBytes;
  let end = isOpen ? bytes.length : start + (lengthBytes === 0 ? first : bytes.readUIntBE(2, lengthBytes));
  if (end > bytes.length) throw new RangeError('not BER: a value is truncated');
  const fields: BerValue[] = [];
  if ((tag & constructed) !== 0) {
    let at = start;
    // Two zero bytes terminate a value of indefinite length.
    while (isOpen ? bytes.readUInt16BE(at) !== 0 : at < end) {
      const field = readBer(bytes.subarray(at, end), depth + 1);
      fields.push(field);
      at += field.bytes.length;
    }
    end = at;
  }
  return { tag, content: bytes.subarray(start, end), bytes: bytes.subarray(0, isOpen ? end + 2 : end), fields };
}

/** Follows the indexes into nested values. Throws a `RangeError` if a field is missing. */
export function fieldOf(value: BerValue, ...path: readonly number[]): BerValue {
  return path.reduce((outer, index) => {
    const field = outer.fields[index];
    if (field === undefined) throw new RangeError('a field is missing');
    return field;
  }, value);
}

/** Returns the bytes of a string, which may be fragmented. */
export function octetsOf(value: BerValue): Buffer {
  return (value.tag & constructed) === 0 ? value.content : Buffer.concat(value.fields.map(octetsOf));
}

/** Returns the object identifier with which a sequence begins. */
export function typeOf(value: BerValue): string {
  return readOid(fieldOf(value, 0).content);
}

/** Longer than any object identifier in use. Identifiers that are based on a UUID have 20 bytes. */
const oidBytesMax = 128;

/**
 * Returns the dotted form, such as `2.5.4.3`. The arithmetic is exact, because rounding could make two identifiers
 * equal.
 */
export function readOid(content: Buffer): string {
  if (content.length > oidBytesMax) throw new RangeError('not BER: an identifier is too long');
  const numbers: bigint[] = [];
  let value = 0n;
  for (const byte of content) {
    value = value * 128n + BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    numbers.push(value);
    value = 0n;
  }
  const [first = 0n, ...rest] = numbers;
  const top = first < 80n ? first / 40n : 2n;
  return [top, first - top * 40n, ...rest].join('.');
}
