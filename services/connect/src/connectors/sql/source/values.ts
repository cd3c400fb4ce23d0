import { DataError } from '../../../api/errors.ts';
import { Decimal } from '../../../data/decimal.ts';
import { jsonText } from '../../../data/json.ts';
import type { LossHandler } from '../../../data/loss.ts';
import { hasZone, isoText, parseClock, parseMoment } from '../../../data/moment.ts';
import { isSameNumber, withScale } from '../../../data/physical.ts';
import { logicalSchemas, type Schema } from '../../../data/schema.ts';
import type { TimeZone } from '../../../data/time-zone.ts';
import {
  type LogicalId,
  logical,
  type Nanoseconds,
  nanosecondsOf,
  schemaOf,
  temporalValue,
  unitNs,
} from '../../../data/types.ts';
import { type Fields, setField } from '../../../data/values.ts';
import { parseInt64 } from '../../postgres/text.ts';
import type { Kind, Rows, SqlType } from '../database.ts';
import { secondsMax } from '../dialects/sqlite.ts';
import type { Config } from './settings.ts';

/** Throws a `DataError` for a loss that the settings do not allow. */
export type RowReader = (row: readonly unknown[]) => { readonly value: Fields; readonly valueSchema: Schema };

export interface ReadScope {
  readonly config: Config;
  /** Returns the zone of a column that stores none. Throws if it is not known. */
  readonly zoneOf: (column: string) => TimeZone;
  /** What replaces MySQL's date 0000-00-00. */
  readonly zeroDate: string | null | undefined;
  readonly onLoss: LossHandler;
}

type Column = Rows['columns'][number];
type Mapping = Config['numeric.mapping'];
type Reading = readonly [schema: Schema, read: (raw: unknown) => unknown];

/** Records share their schemas, because converters cache by identity. */
const schemasMax = 100;
/** The start of the year 10000. */
const yearsMaxMs = 253_402_300_800_000;
/** SQLite's `julianday()` of the years 1 to 9999. As seconds, these are six weeks of 1970. */
const julianDays = { min: 1_721_425, max: 5_373_485 };

/** If losses are allowed, a value outside of its column's type is text, in a record whose schema says so. */
export function rowReader(name: string, columns: Rows['columns'], scope: ReadScope): RowReader {
  // They are reported after the row, so that an error for a loss is not taken for a value that must become text.
  const problems: string[] = [];
  const fields = columns.map((column, index) => {
    // Every row can have the same loss, so its message is built once.
    const messages: Record<string, string> = {};
    const onLoss = (problem: string): void => {
      messages[problem] ??= `in the column ${column.name} of ${name}, ${problem}`;
      problems.push(messages[problem]);
    };
    const [schema, read] = readings[column.kind](column, { ...scope, onLoss });
    return { field: column.name, index, schema, read, onLoss };
  });
  const schemas = new Map<string, Schema>();
  const define = (texts: string): Schema => {
    const typed = fields.map(({ field, index, schema }) => ({
      name: field,
      schema: { ...(texts.includes(`(${index})`) ? text[0] : schema), optional: true },
    }));
    if (schemas.size === schemasMax) schemas.clear();
    return schemas.set(texts, { type: 'struct', name, fields: typed }).get(texts)!;
  };
  return (row) => {
    const value: Fields = {};
    let texts = '';
    for (const { field, index, read, onLoss } of fields) {
      try {
        setField(value, field, row[index] === null ? null : read(row[index]));
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        onLoss(`a value would become text, because ${error.message}`);
        setField(value, field, text[1](row[index]));
        texts += `(${index})`;
      }
    }
    if (problems.length > 0) problems.splice(0).forEach(scope.onLoss);
    return { value, valueSchema: schemas.get(texts) ?? define(texts) };
  };
}

const text: Reading = [{ type: 'string' }, (raw) => (typeof raw === 'string' ? raw : jsonText(raw))];

const readings: Readonly<Record<Kind, (column: Column, scope: ReadScope) => Reading>> = {
  boolean: () => [{ type: 'boolean' }, booleanOf],
  int16: () => [{ type: 'int16' }, integerOf],
  int32: () => [{ type: 'int32' }, integerOf],
  int64: ({ isWide }, { config, onLoss }) =>
    isWide && config['bigint.unsigned.handling.mode'] === 'precise'
      ? decimalReading({ scale: 0 }, 'none', onLoss)
      : [{ type: 'int64' }, integerOf],
  float: () => [{ type: 'float' }, numberOf],
  double: () => [{ type: 'double' }, numberOf],
  decimal: (type, { config, onLoss }) => decimalReading(type, config['numeric.mapping'], onLoss),
  bytes: () => [{ type: 'bytes' }, bytesOf],
  date: (column, scope) => temporalReading(column, ['date', 'date', 'days'], scope),
  time: (column, scope) =>
    temporalReading(column, ['time', 'microTime', column.isWide ? 'microDuration' : 'microTime'], scope),
  timestamp: (column, scope) => temporalReading(column, ['timestamp', 'zonedTimestamp', 'microTimestamp'], scope),
  timestamptz: (column, scope) => temporalReading(column, ['timestamp', 'zonedTimestamp', 'zonedTimestamp'], scope),
  string: (_, { onLoss }) => [
    text[0],
    (raw) => {
      if (raw instanceof Uint8Array) onLoss('bytes would become text: use a query with hex()');
      return text[1](raw);
    },
  ],
  json: (_, { onLoss }) => [
    text[0],
    (raw) => {
      if (typeof raw !== 'string')
        onLoss('a geometry keeps only its coordinates: use a query with ST_AsText and ST_SRID');
      return text[1](raw);
    },
  ],
  uuid: () => text,
};

/** `plain` is Connect's type, `fine` has the same meaning with more digits, and `adaptive` is Debezium's choice. */
function temporalReading(
  { name, kind: columnKind, scale = 6 }: Column,
  [plain, fine, adaptive]: readonly [LogicalId, LogicalId, LogicalId],
  { config, zoneOf, zeroDate, onLoss }: ReadScope,
): Reading {
  const mode = config['time.precision.mode'];
  const id = mode === 'adaptive' ? adaptive : mode === 'connect' || scale <= 3 ? plain : fine;
  const { kind, unit = 'nanoseconds' } = logical[id];
  const zone = columnKind === 'timestamp' && kind === 'instant' ? zoneOf(name) : undefined;
  const fix = id !== adaptive ? 'set time.precision.mode=adaptive' : 'cast the column to text in a query';
  const shortened = `a time would be shortened to ${unit}: ${fix}`;
  const isPlain = id === 'timestamp' && !(zone && config['db.timezone']);
  const parse = (raw: unknown): Nanoseconds => {
    if (typeof raw !== 'string') {
      const number = numberOf(raw);
      if (!(Math.abs(number) < yearsMaxMs)) throw new DataError('the number counts neither seconds nor milliseconds');
      if (number >= julianDays.min && number < julianDays.max)
        throw new DataError('the number may be a Julian day: use a query with datetime()');
      const [whole, unitUs] = [Math.floor(number), Math.abs(number) < secondsMax ? 1e6 : 1e3];
      const us = BigInt(whole) * BigInt(unitUs) + BigInt(Math.round((number - whole) * unitUs));
      return us * unitNs.microseconds;
    }
    const ns = (plain === 'time' ? parseClock(raw) : undefined) ?? nanosecondsOf(raw, logical.zonedTimestamp);
    return zone && typeof ns === 'bigint' && !hasZone(raw) ? zone.instantOf(ns) : ns;
  };
  const read = (raw: unknown): unknown => {
    if (typeof raw === 'string' && raw.startsWith('0000-00-00')) {
      if (zeroDate !== undefined) return zeroDate && read(zeroDate);
      throw new DataError('0000-00-00 is not a date: add zeroDateTimeBehavior=convertToNull to connection.url');
    }
    // Most timestamps need no arithmetic with bigints.
    if (isPlain && typeof raw === 'string' && raw[4] === '-') {
      const { ms, us, ns } = parseMoment(raw);
      if (us + ns > 0) onLoss(shortened);
      return new Date(ms);
    }
    const ns = parse(raw);
    if (id === 'zonedTimestamp') return typeof ns === 'string' ? ns : `${isoText(ns)}Z`;
    if (typeof ns === 'string') return temporalValue(ns, id);
    if (kind === 'time' && (ns < 0n || ns > unitNs.days)) throw new DataError(`it is not a time of day: ${fix}`);
    if (ns % unitNs[unit] !== 0n) {
      if (kind === 'date') throw new DataError('it has a time of day');
      onLoss(shortened);
    }
    return temporalValue(ns, id);
  };
  return [schemaOf(id), read];
}

/** Connect's decimals have a fixed scale, so a number without one is text. */
function decimalReading(
  { scale, precision = Number.POSITIVE_INFINITY }: Omit<SqlType, 'kind'>,
  mapping: Mapping,
  onLoss: LossHandler,
): Reading {
  const isShort = precision <= 18;
  if (scale === 0 && isShort && mapping !== 'none')
    return [{ type: precision > 9 ? 'int64' : precision > 4 ? 'int32' : precision > 2 ? 'int16' : 'int8' }, integerOf];
  if (scale !== 0 && mapping === 'best_fit_eager_double') return [{ type: 'double' }, numberOf];
  const fitting = (raw: unknown): number => {
    const number = numberOf(raw);
    if (
      precision > 15 &&
      !Number.isNaN(number) &&
      !isSameNumber(Decimal.parse(String(number)), Decimal.parse(String(raw)))
    )
      onLoss('a double would round a number: set numeric.mapping=none');
    return number;
  };
  if (scale !== 0 && mapping === 'best_fit' && isShort) return [{ type: 'double' }, fitting];
  if (scale === undefined) return [{ type: 'string' }, String];
  const read = (raw: unknown): unknown => {
    if (raw === 'NaN') throw new DataError('a Decimal cannot be NaN: cast the column to text in a query');
    return withScale(Decimal.parse(String(raw)), scale);
  };
  return [logicalSchemas.decimal(scale), read];
}

/** The driver parses MySQL's VECTOR into an array. */
function bytesOf(raw: unknown): Uint8Array {
  if (Array.isArray(raw)) return Buffer.from(Float32Array.from(raw).buffer);
  return raw instanceof Uint8Array ? raw : Buffer.from(String(raw));
}

function booleanOf(raw: unknown): boolean {
  const text = String(raw instanceof Uint8Array ? raw[0] : raw);
  if (/^(?:[01tf]|true|false)$/i.test(text)) return /^[1t]/i.test(text);
  throw new DataError('the value is not a boolean');
}

function integerOf(raw: unknown): number | bigint {
  if (!/^-?\d+$/.test(String(raw))) throw new DataError('the value is not an integer');
  const integer = parseInt64(String(raw));
  if (integer < 2 ** 63) return integer;
  throw new DataError('it exceeds an int64: set bigint.unsigned.handling.mode=precise');
}

function numberOf(raw: unknown): number {
  if (typeof raw === 'bigint' && BigInt(Number(raw)) !== raw)
    throw new DataError('it has too many digits for a double');
  if (raw === 'NaN' || (raw !== '' && !Number.isNaN(Number(raw)))) return Number(raw);
  throw new DataError('the value is not a number');
}
