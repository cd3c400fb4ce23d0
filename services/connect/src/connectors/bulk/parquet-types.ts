// The Parquet column for each kind of value that is not an array, a map or a struct.
import type { SchemaElement } from 'hyparquet-writer';
import { DataError } from '../../api/errors.ts';
import type { Decimal } from '../../data/decimal.ts';
import { type Conversion, decimalOfBytes, scaleOf, toPhysical, withScale } from '../../data/physical.ts';
import type { Schema } from '../../data/schema.ts';
import { decimalOf, type Kind, nanosecondsOf, typeOf, unitNs } from '../../data/types.ts';
import { placeOf } from '../../data/values.ts';

export interface Leaf {
  /** The values of a column with `unscaled` are `Unscaled`, and have this same object. */
  readonly element: Omit<SchemaElement, 'name'> & { readonly unscaled?: { readonly path: string } };
  readonly convert: Conversion;
}

type Define = (schema: Schema, path: string) => Leaf;

/** The largest precision that Spark, Hive and Trino read. */
const defaultPrecision = 38;
/** The largest precision that Arrow reads. */
const precisionMax = 76;
/** Spark's scale for a decimal that declares none. */
const defaultScale = 18;

export const textElement = { type: 'BYTE_ARRAY', converted_type: 'UTF8' } as const;

/** A decimal without a declared scale. If losses are allowed, a value that does not fit makes its column text. */
export class Unscaled {
  readonly column: { readonly path: string };
  readonly decimal: Decimal;
  /** The digits at the scale of the column, if they fit. */
  readonly digits: bigint | undefined;

  constructor(column: Unscaled['column'], decimal: Decimal) {
    const digits = withScale(decimal, defaultScale)?.unscaled;
    this.column = column;
    this.decimal = decimal;
    this.digits = digits !== undefined && fits(digits, defaultPrecision) ? digits : undefined;
  }
}

const fits = (digits: bigint, precision: number): boolean => String(digits).replace('-', '').length <= precision;

const physical =
  (element: Leaf['element'], adapt?: (value: never) => unknown): Define =>
  (schema, path) => {
    const convert = toPhysical(schema, path);
    return { element, convert: adapt ? (value) => adapt(convert(value) as never) : convert };
  };
const text = physical(textElement);
const long = physical({ type: 'INT64' }, BigInt);
const bytes = physical({ type: 'BYTE_ARRAY' }, (value: Buffer) => Buffer.from(value));

const units = { days: 'MILLIS', milliseconds: 'MILLIS', microseconds: 'MICROS', nanoseconds: 'NANOS' } as const;

/** Infinity is the largest integer or its negation, as DuckDB reads it. */
const temporal: Define = (schema, path) => {
  const source = typeOf(schema);
  const { kind, unit = 'microseconds' } = source;
  const isShort = kind === 'date' || (kind === 'time' && unit === 'milliseconds');
  const limit = 2n ** (isShort ? 31n : 63n) - 1n;
  // Readers convert milliseconds to microseconds, and fail on the whole file if one value overflows.
  const range = !isShort && unit === 'milliseconds' ? limit / 1_000n : limit;
  const type = kind === 'time' ? 'TIME' : 'TIMESTAMP';
  const element: Leaf['element'] = {
    type: isShort ? 'INT32' : 'INT64',
    ...(unit !== 'nanoseconds' && { converted_type: kind === 'date' ? 'DATE' : (`${type}_${units[unit]}` as const) }),
    // Connect's own types have only the older annotation, with which all their files agree.
    ...(kind !== 'date' &&
      !schema.name?.startsWith('org.apache.') && {
        logical_type: { type, isAdjustedToUTC: kind === 'instant', unit: units[unit] },
      }),
  };
  const convert = (value: unknown): number | bigint => {
    const ns = nanosecondsOf(value, source);
    const count = ns === 'infinity' ? limit : ns === '-infinity' ? -limit : ns / unitNs[unit];
    if (typeof ns === 'bigint' && (ns % unitNs[unit] !== 0n || count >= range || count <= -range))
      throw new DataError(`${placeOf(path)} is not a number of ${unit} that its Parquet column holds`);
    return isShort ? Number(count) : count;
  };
  return { element, convert };
};

function decimalElement(precision: number, scale: number): Leaf['element'] {
  // With a variable length, the library writes zero as no bytes, which other readers refuse.
  const length = Math.ceil((precision * Math.log2(10) + 1) / 8);
  return { type: 'FIXED_LEN_BYTE_ARRAY', type_length: length, converted_type: 'DECIMAL', scale, precision };
}

const decimal: Define = (schema, path) => {
  if (schema.type === 'struct') {
    const element = { ...decimalElement(defaultPrecision, defaultScale), unscaled: { path } };
    return { element, convert: (value) => new Unscaled(element.unscaled, decimalOf(value)) };
  }
  // Parquet requires a scale between 0 and the precision.
  const scale = Math.max(0, scaleOf(schema));
  const declared = Number(schema.parameters?.['connect.decimal.precision']) + scale - scaleOf(schema);
  const isUsable = Number.isInteger(declared) && declared > 0 && declared <= precisionMax;
  const precision = Math.max(scale, isUsable ? declared : defaultPrecision);
  const bytesOf = toPhysical({ ...schema, parameters: { scale: String(scale) } }, path);
  return {
    element: decimalElement(precision, scale),
    convert(value) {
      const { unscaled } = decimalOfBytes(bytesOf(value) as Buffer, scale);
      if (fits(unscaled, precision)) return unscaled;
      throw new DataError(`${placeOf(path)} has more than the ${precision} digits of its Parquet column`);
    },
  };
};

/** Parquet's INTERVAL has neither a sign nor microseconds. */
export const leaves: Readonly<Record<Exclude<Kind, 'array' | 'map' | 'struct'>, Define>> = {
  int8: physical({ type: 'INT32', converted_type: 'INT_8' }),
  int16: physical({ type: 'INT32', converted_type: 'INT_16' }),
  int32: physical({ type: 'INT32' }),
  float: physical({ type: 'FLOAT' }),
  double: physical({ type: 'DOUBLE' }),
  boolean: physical({ type: 'BOOLEAN' }),
  ...{ int64: long, duration: long, decimal, bytes, bits: bytes },
  ...{ string: text, json: text, uuid: text, zonedTime: text, interval: text },
  ...{ date: temporal, time: temporal, timestamp: temporal, instant: temporal },
};
