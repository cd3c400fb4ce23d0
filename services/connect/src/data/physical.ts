// The physical form of a value is what serialization formats store: a number for a date, and bytes for a decimal.
import { DataError } from '../api/errors.ts';
import { Decimal } from './decimal.ts';
import { logicalTypes, type Schema } from './schema.ts';
import { bufferOf, int64, mismatch, placeOf } from './values.ts';

/** Converts a value that is not null. Throws a `DataError` if the value does not match its schema. */
export type Conversion<T = unknown> = (value: unknown) => T;

/** The milliseconds of a day. */
export const dayMs = 86_400_000;
/** The last and the first `Date` stand for `infinity` and `-infinity`. */
export const dateMsMax = 8.64e15;
/** The physical values of `infinity` and `-infinity`, which Debezium takes from PostgreSQL's JDBC driver. */
export const infiniteTimestamps = [9_223_372_036_825_200_000n, -9_223_372_036_832_400_000n] as const;
/** The days of these dates, which keep their order. */
export const infiniteDates = [2_147_483_647, -2_147_483_648] as const;
/** PostgreSQL's largest scale. The cost of an operation on a decimal grows with its scale and its length. */
const scaleMax = 16_383;
const decimalBytesMax = 65_536;

/** Returns the scale of a decimal schema. */
export function scaleOf(schema: Schema): number {
  const scale = Number(schema.parameters?.scale);
  if (Number.isInteger(scale) && Math.abs(scale) <= scaleMax) return scale;
  throw new DataError(`the schema of a Decimal needs the parameter 'scale', an integer of at most ${scaleMax}`);
}

/** Returns the same number with another scale, or undefined if that would lose digits. */
export function withScale(decimal: Decimal, scale: number): Decimal | undefined {
  if (decimal.scale === scale) return decimal;
  const factor = 10n ** BigInt(Math.abs(scale - decimal.scale));
  if (scale > decimal.scale) return new Decimal(decimal.unscaled * factor, scale);
  return decimal.unscaled % factor === 0n ? new Decimal(decimal.unscaled / factor, scale) : undefined;
}

/** Gives a decimal the scale of its schema, unless that would lose digits or turn a short input into a huge number. */
export function towardScale(decimal: Decimal, scale: number): Decimal {
  return (Math.abs(scale - decimal.scale) <= 100 && withScale(decimal, scale)) || decimal;
}

/** Whether two decimals are the same number. */
export function isSameNumber(one: Decimal, other: Decimal): boolean {
  return withScale(one, other.scale)?.unscaled === other.unscaled;
}

/** Returns the double that has the digits of a number when it is printed briefly or with 17 digits, if there is one. */
export function exactDouble(value: Decimal | bigint): number | undefined {
  const decimal = typeof value === 'bigint' ? new Decimal(value, 0) : value;
  const double = Number(`${decimal.unscaled}e${-decimal.scale}`);
  if (!Number.isFinite(double)) return undefined;
  const texts = [String(double), double.toPrecision(17)];
  const isExact = texts.some((text) => isSameNumber(Decimal.parse(text), decimal));
  return isExact || (typeof value === 'bigint' && BigInt(double) === value) ? double : undefined;
}

/** Returns the shortest big-endian two's complement of an integer, as Java's `BigInteger.toByteArray` does. */
export function unscaledBytes(unscaled: bigint): Buffer {
  const size = ((unscaled < 0n ? ~unscaled : unscaled).toString(2).length >> 3) + 1;
  const digits = BigInt.asUintN(size * 8, unscaled).toString(16);
  return Buffer.from(digits.padStart(size * 2, '0'), 'hex');
}

/** Returns the decimal whose unscaled value has these bytes. */
export function decimalOfBytes(bytes: Uint8Array, scale: number): Decimal {
  if (bytes.length === 0 || bytes.length > decimalBytesMax || Math.abs(scale) > scaleMax) {
    throw new DataError(`a Decimal must have 1 to ${decimalBytesMax} bytes and a scale of at most ${scaleMax}`);
  }
  return new Decimal(BigInt.asIntN(bytes.length * 8, BigInt(`0x${bufferOf(bytes).toString('hex')}`)), scale);
}

/** Returns the name of a schema. Throws if it names a logical type that the physical type cannot hold. */
function logicalTypeOf({ name, type }: Schema, path: string): string | undefined {
  const isLogical = Object.values<unknown>(logicalTypes).includes(name);
  if (!isLogical || (name === logicalTypes.decimal ? type === 'bytes' : type.startsWith('int'))) return name;
  throw new DataError(`${placeOf(path)} has the logical type ${name}, which cannot be based on ${type}`);
}

/** Returns the check of a type that is not an array, a map or a struct. It ignores the logical type. */
function primitive({ type }: Schema, path: string): Conversion {
  const refuse = (value: unknown, expected = `of type ${type}`): never => {
    throw mismatch(path, expected, value);
  };
  switch (type) {
    case 'string':
      return (value) => (typeof value === 'string' ? value : refuse(value));
    case 'boolean':
      return (value) => (typeof value === 'boolean' ? value : refuse(value));
    case 'bytes':
      return (value) => (value instanceof Uint8Array ? bufferOf(value) : refuse(value));
    case 'float':
    case 'double':
      return (value) => {
        if (typeof value === 'number') return value;
        const double = typeof value === 'bigint' || value instanceof Decimal ? exactDouble(value) : refuse(value);
        if (double !== undefined) return double;
        throw new DataError(`${placeOf(path)} has more digits than a ${type} holds`);
      };
    default: {
      const limit = 2 ** (Number(type.slice('int'.length)) - 1);
      return (value) => {
        if (typeof value !== 'bigint' && typeof value !== 'number') return refuse(value);
        if (value >= -limit && value < limit) {
          if (Number.isSafeInteger(value)) return value;
          if (typeof value === 'bigint' || Number.isInteger(value)) return int64(BigInt(value));
        }
        throw new DataError(`${placeOf(path)} is not an integer in the range of ${type}`);
      };
    }
  }
}

/** Returns the conversion to the physical form for a schema that is not an array, a map or a struct. */
export function toPhysical(schema: Schema, path: string): Conversion {
  const millisecondsOf = (value: unknown): number => {
    if (value instanceof Date && !Number.isNaN(value.getTime())) return value.getTime();
    throw mismatch(path, 'a valid Date', value);
  };
  switch (logicalTypeOf(schema, path)) {
    case logicalTypes.decimal: {
      const scale = scaleOf(schema);
      return (given) => {
        // JSON without a schema has a `Decimal` only where a number would lose digits.
        const value = typeof given === 'bigint' || Number.isFinite(given) ? Decimal.parse(String(given)) : given;
        if (!(value instanceof Decimal)) throw mismatch(path, 'a Decimal', value);
        const scaled = withScale(value, scale);
        if (scaled !== undefined) return unscaledBytes(scaled.unscaled);
        throw new DataError(`${placeOf(path)} has more decimal places than the scale ${scale} of its schema`);
      };
    }
    case logicalTypes.date:
      return (value) => {
        const days = millisecondsOf(value) / dayMs;
        if (Math.abs(days) === dateMsMax / dayMs) return infiniteDates[days > 0 ? 0 : 1];
        if (Number.isInteger(days)) return days;
        throw new DataError(`${placeOf(path)} has the logical type Date, so its time must be midnight UTC`);
      };
    case logicalTypes.time:
      return (value) => timeOfDay(millisecondsOf(value), path);
    case logicalTypes.timestamp:
      return (value) => {
        const ms = millisecondsOf(value);
        return Math.abs(ms) === dateMsMax ? infiniteTimestamps[ms > 0 ? 0 : 1] : ms;
      };
    default:
      return primitive(schema, path);
  }
}

/** Returns the conversion from the physical form for a schema that is not an array, a map or a struct. */
export function fromPhysical(schema: Schema, path: string): Conversion {
  const checked = primitive(schema, path);
  const dateOf = (milliseconds: number): Date => {
    const date = new Date(milliseconds);
    if (Number.isNaN(date.getTime())) throw new DataError(`${placeOf(path)} is outside the range of a Date`);
    return date;
  };
  const momentOf = (count: unknown, unitMs: number, ends: readonly unknown[]): Date =>
    dateOf(count === ends[0] ? dateMsMax : count === ends[1] ? -dateMsMax : Number(count) * unitMs);
  switch (logicalTypeOf(schema, path)) {
    case logicalTypes.decimal: {
      const scale = scaleOf(schema);
      const bytesOf = primitive({ type: 'bytes' }, path) as Conversion<Buffer>;
      return (value) => decimalOfBytes(bytesOf(value), scale);
    }
    case logicalTypes.date:
      return (value) => momentOf(checked(value), dayMs, infiniteDates);
    case logicalTypes.time:
      return (value) => dateOf(timeOfDay(Number(checked(value)), path));
    case logicalTypes.timestamp:
      return (value) => momentOf(checked(value), 1, infiniteTimestamps);
    default:
      return schema.type === 'float' ? (value) => shortestFloat(checked(value) as number) : checked;
  }
}

/** Rounds to 32 bits, and returns the number with the fewest digits that denotes the result: 0.1, not 0.10000000149. */
export function shortestFloat(value: number): number {
  const float = Math.fround(value);
  if (float === 0 || !Number.isFinite(float)) return float;
  // Only the tiniest floats are less precise than six digits.
  for (let digits = Math.abs(float) < 1e-37 ? 1 : 6; ; digits++) {
    const candidate = Number(float.toPrecision(digits));
    if (Math.fround(candidate) === float) return candidate;
  }
}

function timeOfDay(milliseconds: number, path: string): number {
  // PostgreSQL's time includes 24:00:00.
  if (milliseconds >= 0 && milliseconds <= dayMs) return milliseconds;
  throw new DataError(`${placeOf(path)} has the logical type Time, so it must be within the first day of 1970`);
}

/** Extends a conversion to null, which becomes `ifNull`. Undefined has the schema's default, as has null on request. */
export function nullable<T>(
  convert: Conversion<T>,
  schema: Schema,
  path: string,
  { ifNull, usesDefault }: { readonly ifNull: T; readonly usesDefault: boolean },
): Conversion<T> {
  const fallback = schema.default;
  return (given) => {
    const value = given === null && !usesDefault ? null : (given ?? fallback);
    if (value !== null && value !== undefined) return convert(value);
    if (schema.optional) return ifNull;
    throw required(path);
  };
}

/** Returns the error for a missing value. */
export function required(path: string): DataError {
  return new DataError(`${placeOf(path)} is null or missing, but its schema is not optional`);
}

/** Returns the path of a field of the struct at `path`. */
export function pathOf(path: string, name: string): string {
  return path === '' ? name : `${path}.${name}`;
}
