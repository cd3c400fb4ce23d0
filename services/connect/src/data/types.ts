// The table of types. A logical type is one representation of a kind of value. A sink maps every `Kind` and a converter
// every `LogicalId`, each in a `Record`, so the compiler reports a mapping that lacks a new entry.
import { DataError } from '../api/errors.ts';
import { Decimal } from './decimal.ts';
import { floorDivide, parseMoment } from './moment.ts';
import { dateMsMax, dayMs, decimalOfBytes, infiniteDates, infiniteTimestamps } from './physical.ts';
import { logicalTypes, type Schema, type SchemaType } from './schema.ts';
import { bufferOf, type Fields, int64, kindOf } from './values.ts';

/** A `timestamp` is what a clock on the wall shows, and an `instant` is the same moment in every zone. */
export type TemporalKind = 'date' | 'time' | 'timestamp' | 'instant' | 'duration';

/** What a value means, regardless of its representation. */
export type Kind = SchemaType | TemporalKind | 'decimal' | 'zonedTime' | 'interval' | 'bits' | 'json' | 'uuid';

export interface LogicalType {
  readonly name: string;
  readonly type: SchemaType;
  readonly kind: Kind;
  /** What the number of a temporal type counts. */
  readonly unit?: Unit;
}

export const unitNs = {
  days: BigInt(dayMs) * 1_000_000n,
  milliseconds: 1_000_000n,
  microseconds: 1_000n,
  nanoseconds: 1n,
} as const;
export type Unit = keyof typeof unitNs;

const define = (name: string, type: SchemaType, kind: Kind, unit?: Unit): LogicalType => ({
  name,
  type,
  kind,
  ...(unit && { unit }),
});

export const logical = {
  decimal: define(logicalTypes.decimal, 'bytes', 'decimal'),
  date: define(logicalTypes.date, 'int32', 'date', 'days'),
  time: define(logicalTypes.time, 'int32', 'time', 'milliseconds'),
  timestamp: define(logicalTypes.timestamp, 'int64', 'instant', 'milliseconds'),
  variableDecimal: define('io.debezium.data.VariableScaleDecimal', 'struct', 'decimal'),
  days: define('io.debezium.time.Date', 'int32', 'date', 'days'),
  milliTime: define('io.debezium.time.Time', 'int32', 'time', 'milliseconds'),
  microTime: define('io.debezium.time.MicroTime', 'int64', 'time', 'microseconds'),
  nanoTime: define('io.debezium.time.NanoTime', 'int64', 'time', 'nanoseconds'),
  milliTimestamp: define('io.debezium.time.Timestamp', 'int64', 'timestamp', 'milliseconds'),
  microTimestamp: define('io.debezium.time.MicroTimestamp', 'int64', 'timestamp', 'microseconds'),
  nanoTimestamp: define('io.debezium.time.NanoTimestamp', 'int64', 'timestamp', 'nanoseconds'),
  zonedTimestamp: define('io.debezium.time.ZonedTimestamp', 'string', 'instant'),
  zonedTime: define('io.debezium.time.ZonedTime', 'string', 'zonedTime'),
  microDuration: define('io.debezium.time.MicroDuration', 'int64', 'duration', 'microseconds'),
  nanoDuration: define('io.debezium.time.NanoDuration', 'int64', 'duration', 'nanoseconds'),
  interval: define('io.debezium.time.Interval', 'string', 'interval'),
  bits: define('io.debezium.data.Bits', 'bytes', 'bits'),
  json: define('io.debezium.data.Json', 'string', 'json'),
  uuid: define('io.debezium.data.Uuid', 'string', 'uuid'),
  xml: define('io.debezium.data.Xml', 'string', 'string'),
  enum: define('io.debezium.data.Enum', 'string', 'string'),
  microInstant: define('naru.time.MicroInstant', 'int64', 'instant', 'microseconds'),
  nanoInstant: define('naru.time.NanoInstant', 'int64', 'instant', 'nanoseconds'),
} as const;

export type LogicalId = keyof typeof logical;
export const logicalIds = Object.keys(logical) as readonly LogicalId[];

const idsByName = new Map<unknown, LogicalId>(logicalIds.map((id) => [logical[id].name, id]));

/** A name does not count on another physical type, as after a cast. Integers of all sizes are alike. */
export function logicalIdOf({ name, type }: Schema): LogicalId | undefined {
  const id = idsByName.get(name);
  const base = id && logical[id].type;
  return base === type || (base?.startsWith('int') && type.startsWith('int')) ? id : undefined;
}

export function typeOf(schema: Schema): Pick<LogicalType, 'kind' | 'unit'> {
  const id = logicalIdOf(schema);
  return id === undefined ? { kind: schema.type } : logical[id];
}

const decimalFields = {
  doc: 'Variable scaled decimal',
  fields: [
    { name: 'scale', schema: { type: 'int32' } },
    { name: 'value', schema: { type: 'bytes' } },
  ],
} as const;

export function schemaOf(id: LogicalId, parameters?: Schema['parameters']): Schema {
  const { type, name } = logical[id];
  return { type, name, version: 1, ...(type === 'struct' && decimalFields), ...(parameters && { parameters }) };
}

/** Nanoseconds since 1970 or since midnight, or the length of a duration. */
export type Nanoseconds = bigint | 'infinity' | '-infinity';

/** Reads a value of any temporal type. */
export function nanosecondsOf(value: unknown, { kind, unit }: Pick<LogicalType, 'kind' | 'unit'>): Nanoseconds {
  if (value instanceof Date && !Number.isNaN(value.getTime())) {
    const ms = value.getTime();
    return ms === dateMsMax ? 'infinity' : ms === -dateMsMax ? '-infinity' : BigInt(ms) * unitNs.milliseconds;
  }
  if (typeof value === 'string')
    return value === 'infinity' || value === '-infinity' ? value : nanosecondsOfText(value);
  if (unit === undefined || (typeof value !== 'bigint' && !Number.isInteger(value)))
    throw new DataError(`${kindOf(value)} is not a valid ${kind}`);
  const [last, first] = kind === 'date' ? infiniteDates : infiniteTimestamps;
  if (kind !== 'duration' && (value === last || value === first)) return value === last ? 'infinity' : '-infinity';
  return BigInt(value as number) * unitNs[unit];
}

function nanosecondsOfText(text: string): bigint {
  const { ms, us, ns } = parseMoment(text);
  return BigInt(ms) * unitNs.milliseconds + BigInt(us * 1_000 + ns);
}

/** The inverse of `nanosecondsOf` for the types that have a unit. It drops the digits below that unit. */
export function temporalValue(ns: Nanoseconds, id: LogicalId): Date | number | bigint {
  const { kind, unit = 'nanoseconds' } = logical[id];
  const isDate = id in logicalTypes;
  if (typeof ns === 'string') {
    if (isDate) return new Date(ns === 'infinity' ? dateMsMax : -dateMsMax);
    return (kind === 'date' ? infiniteDates : infiniteTimestamps)[ns === 'infinity' ? 0 : 1];
  }
  const count = int64(floorDivide(ns, isDate ? unitNs.milliseconds : unitNs[unit]));
  const limit = isDate ? dateMsMax : kind === 'duration' ? 2 ** 63 : infiniteTimestamps[0];
  if (count >= limit || count <= -limit) throw new DataError(`the value is outside the range of ${logical[id].name}`);
  return isDate ? new Date(count as number) : count;
}

/** Reads a value of any decimal type. */
export function decimalOf(given: unknown): Decimal {
  if (given instanceof Decimal) return given;
  if (typeof given !== 'object') return Decimal.parse(String(given));
  const { scale, value } = given as Fields;
  if (value instanceof Uint8Array && Number.isInteger(scale)) return decimalOfBytes(value, scale as number);
  throw new DataError('a VariableScaleDecimal needs an integer in its field "scale" and bytes in its field "value"');
}

/** The `length` of bits that have no limit. */
export const bitsMax: number = 2 ** 31 - 1;

/** Returns little-endian bits as digits. A variable-length value has the minimum length for its number of bytes. */
export function bitsOf(value: unknown, { parameters = {} }: Schema): string {
  if (!(value instanceof Uint8Array)) throw new DataError(`${kindOf(value)} is not a valid string of bits`);
  const length = Number(parameters.length);
  const digits = Array.from(bufferOf(value), (byte) => byte.toString(2).padStart(8, '0'));
  // Debezium leaves out leading zero bytes. The limit keeps a short record from becoming a huge value.
  const isFixed = parameters.varying === undefined && length <= 8 * value.length + 65_536;
  const significant = digits.reverse().join('').replace(/^0+/, '');
  return significant.padStart(isFixed ? length : 8 * value.length - 7, '0');
}
