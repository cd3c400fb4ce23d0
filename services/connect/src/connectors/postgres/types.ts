// Debezium's representation of PostgreSQL's types.
import { DataError } from '../../api/errors.ts';
import { Decimal } from '../../data/decimal.ts';
import { dayMs, unscaledBytes, withScale } from '../../data/physical.ts';
import { logicalSchemas, type Schema, type SchemaType } from '../../data/schema.ts';
import { int64 } from '../../data/values.ts';
import type { Config } from './settings.ts';
import { formatMoment, numericSize, parseArray, parseBytes, parseInt64, parseInterval, parseMoment } from './text.ts';

/** A type of the catalog. A domain is replaced with its base type. */
export interface CatalogType {
  readonly name: string;
  readonly modifier: number;
  readonly element?: CatalogType;
  readonly labels?: readonly string[] | null;
}

export interface ColumnType {
  readonly schema: Schema;
  readonly parse: (text: string) => unknown;
  /** The text that fills a `NOT NULL` column of an old row of which the server sends only the key. */
  readonly zero: string;
}

const named = (type: SchemaType, name: string, rest?: Partial<Schema>): Schema => ({
  type,
  name: `io.debezium.${name}`,
  version: 1,
  ...rest,
});
const numeric = (type: SchemaType): ColumnType => ({ schema: { type }, parse: Number, zero: '0' });
const textual = (schema: Schema, zero = ''): ColumnType => ({ schema, parse: (text) => text, zero });
const boolean: ColumnType = { schema: { type: 'boolean' }, parse: (text) => text === 't' || text === '1', zero: 'f' };
const epoch = '1970-01-01';

const plainTypes = new Map<string, ColumnType>([
  ['bool', boolean],
  ['int2', numeric('int16')],
  ['int4', numeric('int32')],
  ['int8', { ...numeric('int64'), parse: parseInt64 }],
  ['oid', numeric('int64')],
  ['float4', numeric('float')],
  ['float8', numeric('double')],
  ['uuid', textual(named('string', 'data.Uuid'), '00000000-0000-0000-0000-000000000000')],
  ['json', textual(named('string', 'data.Json'), '{}')],
  ['jsonb', textual(named('string', 'data.Json'), '{}')],
  ['xml', textual(named('string', 'data.Xml'))],
  ['timetz', { schema: named('string', 'time.ZonedTime'), parse: zonedTime, zero: epoch }],
]);

/** A type without a representation of its own is a string with PostgreSQL's text. */
export function columnType({ name, modifier, element, labels }: CatalogType, config: Config): ColumnType {
  if (element) return array(columnType(element, config));
  if (labels) return textual(named('string', 'data.Enum', { parameters: { allowed: labels.join() } }));
  switch (name) {
    case 'numeric':
      return decimal(modifier < 0 ? {} : numericSize(modifier), config);
    case 'money': {
      const type = decimal({ scale: 2 }, config);
      return { ...type, parse: (text) => type.parse(text.replace(/[$,]/g, '')) };
    }
    case 'bytea': {
      const mode = config['binary.handling.mode'];
      if (mode === 'bytes') return { schema: { type: 'bytes' }, parse: parseBytes, zero: '' };
      return { schema: { type: 'string' }, parse: (text) => parseBytes(text).toString(mode), zero: '' };
    }
    case 'bit':
    case 'varbit':
      return modifier === 1 ? boolean : bits(modifier < 0 ? 2 ** 31 - 1 : modifier);
    case 'date':
    case 'time':
    case 'timestamp':
      return { ...temporal(name, modifier >= 0 && modifier <= 3, config), zero: epoch };
    case 'timestamptz':
      return { schema: named('string', 'time.ZonedTimestamp'), parse: (text) => zoned(text, modifier), zero: epoch };
    case 'interval':
      return config['interval.handling.mode'] === 'string'
        ? { schema: named('string', 'time.Interval'), parse: intervalText, zero: 'P' }
        : { schema: named('int64', 'time.MicroDuration'), parse: intervalUs, zero: 'P' };
    default:
      return plainTypes.get(name) ?? textual({ type: 'string' });
  }
}

function array({ schema, parse }: ColumnType): ColumnType {
  return {
    schema: { type: 'array', items: { ...schema, optional: true } },
    parse: (text) => parseArray(text).map((item) => (item === null ? null : parse(item))),
    zero: '{}',
  };
}

const variableScaleDecimal = named('struct', 'data.VariableScaleDecimal', {
  doc: 'Variable scaled decimal',
  fields: [
    { name: 'scale', schema: { type: 'int32' } },
    { name: 'value', schema: { type: 'bytes' } },
  ],
});

function decimal({ precision, scale }: { precision?: number; scale?: number }, config: Config): ColumnType {
  const mode = config['decimal.handling.mode'];
  if (mode !== 'precise') return mode === 'double' ? numeric('double') : textual({ type: 'string' }, '0');
  const parse = (text: string): unknown => {
    if (text === 'NaN' || text.endsWith('Infinity'))
      throw new DataError(`${text} needs decimal.handling.mode=double or decimal.handling.mode=string`);
    const value = Decimal.parse(text);
    return scale === undefined ? { scale: value.scale, value: unscaledBytes(value.unscaled) } : withScale(value, scale);
  };
  if (scale === undefined) return { schema: variableScaleDecimal, parse, zero: '0' };
  const parameters = { scale: String(scale), ...(precision && { 'connect.decimal.precision': String(precision) }) };
  return { schema: { ...logicalSchemas.decimal(scale), parameters }, parse, zero: '0' };
}

/** The bytes are little-endian. */
function bits(length: number): ColumnType {
  const parse = (text: string): Buffer => {
    const digits = BigInt(`0b0${text}`).toString(16);
    return Buffer.from(digits.padStart(2 * Math.ceil(text.length / 8), '0'), 'hex').reverse();
  };
  return { schema: named('bytes', 'data.Bits', { parameters: { length: String(length) } }), parse, zero: '' };
}

/** The values of `infinity` and `-infinity`, which Debezium takes from the JDBC driver. */
export const infiniteTimestamps = [9_223_372_036_825_200_000n, -9_223_372_036_832_400_000n] as const;
/** The days of these dates, which keep their order. */
export const infiniteDates = [2_147_483_647, -2_147_483_648] as const;

function temporal(name: 'date' | 'time' | 'timestamp', fitsMs: boolean, config: Config): Omit<ColumnType, 'zero'> {
  const mode = config['time.precision.mode'];
  const ms = (text: string): number => parseMoment(text).ms;
  const us = (text: string): number | bigint => {
    const time = parseMoment(text);
    const sum = time.ms * 1_000 + time.us;
    return Number.isSafeInteger(sum) ? sum : BigInt(time.ms) * 1_000n + BigInt(time.us);
  };
  if (mode === 'connect') return { schema: logicalSchemas[name], parse: (text) => new Date(ms(text)) };
  if (name === 'time')
    return fitsMs && mode === 'adaptive'
      ? { schema: named('int32', 'time.Time'), parse: ms }
      : { schema: named('int64', 'time.MicroTime'), parse: us };
  const [schema, finite, [last, first]] =
    name === 'date'
      ? [named('int32', 'time.Date'), (text: string) => ms(text) / dayMs, infiniteDates]
      : [named('int64', fitsMs ? 'time.Timestamp' : 'time.MicroTimestamp'), fitsMs ? ms : us, infiniteTimestamps];
  return { schema, parse: (text) => (text === 'infinity' ? last : text === '-infinity' ? first : finite(text)) };
}

function zoned(text: string, digits: number): string {
  if (text.endsWith('infinity')) return text;
  // The session's zone is UTC, so a time with a year of four digits needs no arithmetic.
  const full =
    text[4] === '-' && text.endsWith('+00')
      ? `${text.slice(0, 10)}T${text.slice(11, 19)}.${text.slice(20, -3).padEnd(6, '0')}`
      : formatMoment(parseMoment(text));
  return `${digits < 0 ? full : full.slice(0, full.indexOf('.') + (digits === 0 ? 0 : digits + 1))}Z`;
}

function zonedTime(text: string): string {
  const time = formatMoment(parseMoment(text)).slice(`${epoch}T`.length);
  return `${time.replace(/\.?0*$/, '')}Z`;
}

function intervalText(text: string): string {
  const [years, months, days, hours, minutes, seconds] = parseInterval(text);
  return `P${years}Y${months}M${days}DT${hours}H${minutes}M${seconds}S`;
}

/** A year has 365.25 days, and a month is a twelfth of it. */
const intervalUnitsUs = [31_557_600e6, 2_629_800e6, 86_400e6, 3_600e6, 60e6, 1e6];

function intervalUs(text: string): number | bigint {
  const parts = parseInterval(text).map((part, i) => BigInt(Math.round(part * (intervalUnitsUs[i] as number))));
  return int64(parts.reduce((sum, part) => sum + part));
}

/** Returns the value that marks an unchanged large value, or undefined if the type cannot hold a mark. */
export function placeholderOf({ type, name, items }: Schema, text: string): unknown {
  if (name?.startsWith('org.apache.kafka.')) return undefined;
  if (type === 'string') return text;
  if (type === 'bytes') return Buffer.from(text);
  if (items === undefined) return undefined;
  if (items.name === undefined && /^(?:int|float|double)/.test(items.type)) return [...Buffer.from(text)];
  const item = placeholderOf(items, text);
  return item === undefined ? undefined : [item];
}
