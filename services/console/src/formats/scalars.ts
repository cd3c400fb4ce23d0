/** A format with a fixed size, as Kafka's serializers write it. */
interface Scalar {
  readonly name: string;
  readonly size: number;
  /** Matches the texts that `write` accepts. */
  readonly pattern: RegExp;
  read(bytes: Buffer): number | bigint | string;
  /** Throws if the value is out of range. */
  write(text: string, into: Buffer): unknown;
}

export type ScalarFormat = 'int' | 'long' | 'float' | 'double' | 'uuid';

const integer = /^-?\d{1,20}$/;
export const numberPattern = /^-?\d{1,400}(\.\d{1,400})?(e[+-]?\d{1,3})?$/i;

export const scalars: Readonly<Record<ScalarFormat, Scalar>> = {
  int: {
    name: 'Integer',
    size: 4,
    pattern: integer,
    read: (bytes) => bytes.readInt32BE(),
    write: (text, into) => into.writeInt32BE(Number(text)),
  },
  long: {
    name: 'Long',
    size: 8,
    pattern: integer,
    read: (bytes) => bytes.readBigInt64BE(),
    write: (text, into) => into.writeBigInt64BE(BigInt(text)),
  },
  float: {
    name: 'Float',
    size: 4,
    pattern: numberPattern,
    read: (bytes) => shortFloat(bytes.readFloatBE()),
    write: (text, into) => into.writeFloatBE(finite(Math.fround(Number(text)))),
  },
  double: {
    name: 'Double',
    size: 8,
    pattern: numberPattern,
    read: (bytes) => bytes.readDoubleBE(),
    write: (text, into) => into.writeDoubleBE(finite(Number(text))),
  },
  uuid: {
    name: 'UUID',
    size: 16,
    pattern: /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i,
    read: (bytes) => bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
    write: (text, into) => into.write(text.replaceAll('-', ''), 'hex'),
  },
};

function finite(value: number): number {
  if (Number.isFinite(value)) return value;
  throw new RangeError('the number is out of range');
}

/** Returns the shortest number that has this value as a float: 0.1 rather than 0.10000000149011612. */
export function shortFloat(value: number): number {
  return (
    [6, 7, 8].map((digits) => Number(value.toPrecision(digits))).find((one) => Math.fround(one) === value) ?? value
  );
}

/** The bits of a common floating-point number are those of an uncommonly large integer. */
export function guessScalar(bytes: Buffer): ScalarFormat | undefined {
  const isWithin = (value: number, min: number, max: number): boolean =>
    Math.abs(value) >= min && Math.abs(value) <= max;
  if (bytes.length === 4) return isWithin(bytes.readFloatBE(), 1e-3, 1e7) ? 'float' : 'int';
  if (bytes.length === 8) return isWithin(bytes.readDoubleBE(), 1e-12, 1e18) ? 'double' : 'long';
  // RFC 9562 defines the versions 1 to 8 and the variant 0b10.
  return bytes.length === 16 && isWithin(bytes[6]! >> 4, 1, 8) && bytes[8]! >> 6 === 2 ? 'uuid' : undefined;
}

/** Some doubles are also text: 19.2 is `@3333333`. */
export function isShortDouble(bytes: Buffer): boolean {
  return bytes.length === 8 && bytes[0] === 0x40 && String(bytes.readDoubleBE()).length <= 8;
}
