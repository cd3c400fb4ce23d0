// Debezium's representation of PostgreSQL's types, or text where that would lose something.
import { DataError } from '../../api/errors.ts';
import { Decimal } from '../../data/decimal.ts';
import type { LossHandler } from '../../data/loss.ts';
import { isoText, parseMoment } from '../../data/moment.ts';
import { dayMs, unscaledBytes, withScale } from '../../data/physical.ts';
import type { Schema, SchemaType } from '../../data/schema.ts';
import { bitsMax, type LogicalId, logical, nanosecondsOf, schemaOf, temporalValue } from '../../data/types.ts';
import type { Config } from './settings.ts';
import { numericSize, parseArray, parseBytes, parseInt64, parseInterval, parseMoney } from './text.ts';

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

export interface ColumnScope {
  readonly moneyScale: number;
  readonly onLoss: LossHandler;
}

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
  ['uuid', textual(schemaOf('uuid'), '00000000-0000-0000-0000-000000000000')],
  ['json', textual(schemaOf('json'), '{}')],
  ['jsonb', textual(schemaOf('json'), '{}')],
  ['xml', textual(schemaOf('xml'))],
]);

/** A type without a representation of its own is a string with PostgreSQL's text. */
export function columnType(type: CatalogType, config: Config, scope: ColumnScope): ColumnType {
  const { name, modifier, element, labels } = type;
  const { onLoss } = scope;
  const isExact = config['lossy.conversions'] !== 'allow';
  // The session prints money with two decimal places, whatever the currency has.
  if (config['types.as.text'].includes(name) && (element ?? type).name !== 'money') return textual({ type: 'string' });
  if (element) return array(name, columnType(element, config, scope), onLoss);
  if (labels) return textual(schemaOf('enum', { allowed: labels.join() }));
  switch (name) {
    case 'numeric':
      return decimal(modifier < 0 ? {} : numericSize(modifier), config);
    case 'money':
      return money(config, scope);
    case 'bytea': {
      const mode = config['binary.handling.mode'];
      if (mode === 'bytes') return { schema: { type: 'bytes' }, parse: parseBytes, zero: '' };
      return { schema: { type: 'string' }, parse: (text) => parseBytes(text).toString(mode), zero: '' };
    }
    case 'bit':
    case 'varbit':
      if (isExact && (name === 'varbit' || modifier !== 1)) return bitString(modifier, name === 'varbit');
      return bits(modifier < 0 ? bitsMax : modifier, name === 'varbit');
    case 'date':
    case 'time':
    case 'timestamp':
      return temporal(temporalId(name, modifier >= 0 && modifier <= 3, config), name, onLoss);
    case 'timestamptz':
      return { schema: schemaOf('zonedTimestamp'), parse: (text) => zoned(text, modifier), zero: epoch };
    case 'timetz':
      return { schema: schemaOf('zonedTime'), parse: (text) => zonedTime(text, isExact), zero: '00:00:00+00' };
    case 'interval':
      return (config['interval.handling.mode'] ?? (isExact ? 'string' : 'numeric')) === 'string'
        ? { schema: schemaOf('interval'), parse: intervalText, zero: 'P' }
        : { schema: schemaOf('microDuration'), parse: (text) => intervalUs(text, onLoss), zero: 'P' };
    default:
      return plainTypes.get(name) ?? textual({ type: 'string' });
  }
}

const asText = (name: string): string => `add ${name} to types.as.text`;

/** Adds the fix to the error for a value that its type in Connect cannot hold. */
function advising<T>(fix: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof DataError ? new DataError(`${error.message}: ${fix}`) : error;
  }
}

function array(name: string, { schema, parse }: ColumnType, onLoss: LossHandler): ColumnType {
  const fix = asText(name);
  return {
    schema: { type: 'array', items: { ...schema, optional: true } },
    parse(text) {
      if (text[0] === '[') onLoss(`an array loses its lower bound: ${fix}`);
      return advising(fix, () => parseArray(text)).map((item) => (item === null ? null : parse(item)));
    },
    zero: '{}',
  };
}

function decimal({ precision, scale }: { precision?: number; scale?: number }, config: Config): ColumnType {
  const mode = config['decimal.handling.mode'];
  if (mode !== 'precise') return mode === 'double' ? numeric('double') : textual({ type: 'string' }, '0');
  const parse = (text: string): unknown => {
    if (text === 'NaN' || text.endsWith('Infinity'))
      throw new DataError(`${text} needs decimal.handling.mode=double or decimal.handling.mode=string`);
    const value = Decimal.parse(text);
    return scale === undefined ? { scale: value.scale, value: unscaledBytes(value.unscaled) } : withScale(value, scale);
  };
  if (scale === undefined) return { schema: schemaOf('variableDecimal'), parse, zero: '0' };
  const parameters = { scale: String(scale), ...(precision && { 'connect.decimal.precision': String(precision) }) };
  return { schema: schemaOf('decimal', parameters), parse, zero: '0' };
}

function money(config: Config, { moneyScale }: ColumnScope): ColumnType {
  const scale = config['money.fraction.digits'] ?? moneyScale;
  const type = decimal({ scale }, config);
  const parse = (text: string): unknown => {
    const amount = withScale(parseMoney(text, moneyScale), scale);
    if (amount !== undefined) return type.parse(String(amount));
    throw new DataError(`the amount has more than ${scale} decimal places: set money.fraction.digits=${moneyScale}`);
  };
  return { ...type, parse };
}

function bitString(length: number, isVarying: boolean): ColumnType {
  const parameters = { ...(length >= 0 && { length: String(length) }), ...(isVarying && { varying: 'true' }) };
  const schema: Schema = { type: 'string', name: 'naru.data.BitString', version: 1, parameters };
  return textual(schema, isVarying ? '' : '0'.repeat(Math.max(length, 0)));
}

/** The bytes are little-endian, and do not tell the number of bits. */
function bits(length: number, isVarying: boolean): ColumnType {
  const schema = schemaOf('bits', {
    length: String(length),
    ...(isVarying && length < bitsMax && { varying: 'true' }),
  });
  const parse = (text: string): Buffer | boolean => {
    const digits = BigInt(`0b0${text}`).toString(16);
    const bytes = Buffer.from(digits.padStart(2 * Math.ceil(text.length / 8), '0'), 'hex').reverse();
    return length === 1 ? text === '1' : bytes;
  };
  return length === 1 ? { ...boolean, parse, zero: '0' } : { schema, parse, zero: '' };
}

function temporalId(name: 'date' | 'time' | 'timestamp', fitsMs: boolean, config: Config): LogicalId {
  const mode = config['time.precision.mode'];
  if (mode === 'connect') return name;
  if (name === 'time') return fitsMs && mode === 'adaptive' ? 'milliTime' : 'microTime';
  return name === 'date' ? 'days' : fitsMs ? 'milliTimestamp' : 'microTimestamp';
}

function temporal(id: LogicalId, name: string, onLoss: LossHandler): ColumnType {
  const { unit } = logical[id];
  const fix = asText(name);
  const convert = (text: string): unknown => advising(fix, () => temporalValue(nanosecondsOf(text, logical[id]), id));
  const parse = (text: string): unknown => {
    if (text.endsWith('infinity')) return convert(text);
    const { ms, us } = parseMoment(text);
    if (us % 1_000 > 0 && unit === 'milliseconds')
      onLoss('a time loses its microseconds: set time.precision.mode=adaptive');
    // The centuries around 1970 need no arithmetic with bigints.
    if (Math.abs(ms) > 9e12) return convert(text);
    if (id === name) return new Date(ms);
    return unit === 'days' ? ms / dayMs : unit === 'milliseconds' ? ms : ms * 1_000 + us;
  };
  return { schema: schemaOf(id), parse, zero: epoch };
}

/** Returns the time in UTC with six fractional digits. */
function utcText(text: string): string {
  const [whole, fraction = ''] = isoText(nanosecondsOf(text, logical.zonedTimestamp) as bigint).split('.');
  return `${whole}.${fraction.padEnd(6, '0')}`;
}

function zoned(text: string, digits: number): string {
  if (text.endsWith('infinity')) return text;
  // The session's zone is UTC, so a time with a year of four digits needs no arithmetic.
  const full =
    text[4] === '-' && text.endsWith('+00')
      ? `${text.slice(0, 10)}T${text.slice(11, 19)}.${text.slice(20, -3).padEnd(6, '0')}`
      : utcText(text);
  return `${digits < 0 ? full : full.slice(0, full.indexOf('.') + (digits === 0 ? 0 : digits + 1))}Z`;
}

function zonedTime(text: string, keepsZone: boolean): string {
  if (text.endsWith('+00')) return `${text.slice(0, -3)}Z`;
  if (keepsZone) return /[+-]\d\d$/.test(text) ? `${text}:00` : text;
  const time = utcText(text).slice(`${epoch}T`.length);
  return `${time.replace(/\.?0*$/, '')}Z`;
}

function intervalText(text: string): string {
  if (text.endsWith('infinity')) return text;
  const [years, months, days, hours, minutes, seconds] = parseInterval(text);
  return `P${years}Y${months}M${days}DT${hours}H${minutes}M${seconds}S`;
}

/** A year has 365.25 days, and a month is a twelfth of it. */
const intervalUnitsSeconds = [31_557_600n, 2_629_800n, 86_400n, 3_600n, 60n];

function intervalUs(text: string, onLoss: LossHandler): unknown {
  const fix = 'set interval.handling.mode=string';
  const parts = advising(fix, () => parseInterval(text));
  if (parts[0] !== 0 || parts[1] !== 0) onLoss(`the months of an interval become 30.4375 days each: ${fix}`);
  const seconds = intervalUnitsSeconds.reduce((sum, unit, i) => sum + unit * BigInt(parts[i]!), 0n);
  const ns = seconds * 1_000_000_000n + BigInt(Math.round(parts[5]! * 1e9));
  return advising(fix, () => temporalValue(ns, 'microDuration'));
}
