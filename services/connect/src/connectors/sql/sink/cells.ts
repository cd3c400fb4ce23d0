// The SQL type and the parameter for a value, with Connect's and Debezium's logical types.
import { DataError } from '../../../api/errors.ts';
import { Decimal } from '../../../data/decimal.ts';
import { jsonText } from '../../../data/json.ts';
import { dayMs, decimalOfBytes, scaleOf } from '../../../data/physical.ts';
import { logicalTypes, type Schema } from '../../../data/schema.ts';
import { bufferOf, bySchema, type Fields } from '../../../data/values.ts';
import { formatMoment, type Moment, parseMoment } from '../../postgres/text.ts';
import { infiniteDates, infiniteTimestamps } from '../../postgres/types.ts';
import type { Kind, SqlType } from '../database.ts';

export interface Cell {
  name: string;
  /** Undefined for a null without a schema. */
  readonly type: SqlType | undefined;
  /** A parameter, or an array of parameters. */
  value: unknown;
  /** Whether the value is the placeholder for one that has not changed. */
  readonly isUnchanged: boolean;
}

interface Encoding extends SqlType {
  encode(value: unknown): unknown;
}

const plain = (kind: Kind): Encoding => ({ kind, encode: (value) => value });
const bytes: Encoding = { kind: 'bytes', encode: (value) => bufferOf(value as Uint8Array) };
const decimal: Encoding = { kind: 'decimal', encode: String };
const json: Encoding = { kind: 'json', encode: (value) => (Array.isArray(value) ? value : jsonText(value)) };

/** `unitNs` is the unit of a value that is a number. */
function temporal(kind: 'date' | 'time' | 'timestamp' | 'timestamptz', unitNs = 1e6): Encoding {
  const [last, first] = kind === 'date' ? infiniteDates : infiniteTimestamps;
  const encode = (value: unknown): string => {
    if (value === last || value === 'infinity') return 'infinity';
    if (value === first || value === '-infinity') return '-infinity';
    const moment = momentOf(value, unitNs);
    const [, year, day, time] = /^(.\d+)(.+)T(.+?)(?:\.0+|000)?$/.exec(formatMoment(moment)) as string[];
    if (kind === 'time') return moment.ms === dayMs ? '24:00:00' : (time as string);
    const [number, era] = Number(year) > 0 ? [Number(year), ''] : [1 - Number(year), ' BC'];
    return `${String(number).padStart(4, '0')}${day}${kind === 'date' ? '' : ` ${time}`}${era}`;
  };
  return { kind, encode };
}

function momentOf(value: unknown, unitNs: number): Moment {
  if (value instanceof Date) return { ms: value.getTime(), us: 0 };
  if (typeof value === 'string') return parseMoment(value);
  if (typeof value !== 'bigint' && !Number.isInteger(value)) throw new DataError('a time must be an integer');
  const total = (BigInt(value as number) * BigInt(unitNs)) / 1_000n;
  const us = ((total % 1_000n) + 1_000n) % 1_000n;
  return { ms: Number((total - us) / 1_000n), us: Number(us) };
}

function variableDecimal(fields: unknown): string {
  const { scale, value } = fields as Fields;
  if (!(value instanceof Uint8Array)) throw new DataError('a VariableScaleDecimal needs bytes in its field "value"');
  return String(decimalOfBytes(value, scaleOf({ type: 'bytes', parameters: { scale: String(scale) } })));
}

const timestamp = temporal('timestamp');
const logical = new Map<string | undefined, Encoding>([
  [logicalTypes.date, temporal('date')],
  [logicalTypes.time, temporal('time')],
  [logicalTypes.timestamp, timestamp],
  ['io.debezium.time.Date', temporal('date', dayMs * 1e6)],
  ['io.debezium.time.Time', temporal('time')],
  ['io.debezium.time.MicroTime', temporal('time', 1e3)],
  ['io.debezium.time.NanoTime', temporal('time', 1)],
  ['io.debezium.time.Timestamp', timestamp],
  ['io.debezium.time.MicroTimestamp', temporal('timestamp', 1e3)],
  ['io.debezium.time.NanoTimestamp', temporal('timestamp', 1)],
  ['io.debezium.time.ZonedTimestamp', temporal('timestamptz')],
  ['io.debezium.data.Json', { kind: 'json', encode: String }],
  ['io.debezium.data.Uuid', { kind: 'uuid', encode: String }],
  ['io.debezium.data.VariableScaleDecimal', { kind: 'decimal', encode: variableDecimal }],
]);

const encodingOf = bySchema((schema): Encoding => {
  const { type, name } = schema;
  const known = logical.get(name);
  if (known !== undefined) return known;
  if (name === logicalTypes.decimal) return { ...decimal, scale: scaleOf(schema) };
  if (type === 'struct' || type === 'map') return json;
  if (type !== 'array') return type === 'bytes' ? bytes : plain(type === 'int8' ? 'int16' : type);
  const item = encodingOf(schema.items as Schema);
  const encode = (values: unknown) => (values as unknown[]).map((one) => (one === null ? null : item.encode(one)));
  return item.kind === 'json' ? json : { kind: 'json', items: item.kind, encode };
});

const [string, boolean, integer, double] = (['string', 'boolean', 'int64', 'double'] as const).map(plain);

function inferred(value: unknown): Encoding | undefined {
  if (value === null) return undefined;
  if (typeof value === 'string') return string;
  if (typeof value === 'boolean') return boolean;
  if (typeof value === 'number') return Number.isSafeInteger(value) ? integer : double;
  if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? integer : decimal;
  if (value instanceof Decimal) return decimal;
  return value instanceof Date ? timestamp : value instanceof Uint8Array ? bytes : json;
}

export function cellOf(name: string, value: unknown, schema: Schema | undefined, isUnchanged = false): Cell {
  const type = schema ? encodingOf(schema) : inferred(value);
  // A new row receives the placeholder itself, which a JSON column accepts only as a JSON string.
  const encoding = isUnchanged && type?.kind === 'json' ? json : type;
  return { name, type, value: value === null ? null : encoding?.encode(value), isUnchanged };
}

/** Returns a test for all forms of the placeholder. JSON without a schema has the bytes in base64. */
export function placeholderTest(text: string): (value: unknown) => boolean {
  const raw = Buffer.from(text);
  const base64 = raw.toString('base64');
  const matches = (value: unknown): boolean => {
    if (!(Array.isArray(value) || value instanceof Uint8Array)) return value === text || value === base64;
    return value.length === raw.length
      ? raw.every((byte, i) => byte === value[i])
      : value.length === 1 && matches(value[0]);
  };
  return text === '' ? () => false : matches;
}
