import { readOid } from '../der.ts';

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
