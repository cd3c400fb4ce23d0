import { DataError } from '../../../api/errors.ts';
import { Decimal } from '../../../data/decimal.ts';
import { jsonText } from '../../../data/json.ts';
import type { LossHandler } from '../../../data/loss.ts';
import { hasZone, isoText, parseClock, parseMoment } from '../../../data/moment.ts';
import { withScale } from '../../../data/physical.ts';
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
  readonly zone: TimeZone;
  /** What replaces MySQL's date 0000-00-00. */
  readonly zeroDate: string | null | undefined;
  readonly onLoss: LossHandler;
}

type Mapping = Config['numeric.mapping'];
type Reading = readonly [schema: Schema, read: (raw: unknown) => unknown];

/** Records share their schemas, because converters cache by identity. */
const schemasMax = 100;

/** A value outside of its column's type in Connect is the database's text, in a record whose schema says so. */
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
        onLoss(`a value becomes text, because ${error.message}`);
        setField(value, field, text[1](row[index]));
        texts += `(${index})`;
      }
    }
    if (problems.length > 0) problems.splice(0).forEach(scope.onLoss);
    return { value, valueSchema: schemas.get(texts) ?? define(texts) };
  };
}

const text: Reading = [{ type: 'string' }, (raw) => (typeof raw === 'string' ? raw : jsonText(raw))];

const readings: Readonly<Record<Kind, (type: SqlType, scope: ReadScope) => Reading>> = {
  boolean: () => [{ type: 'boolean' }, booleanOf],
  int16: () => [{ type: 'int16' }, integerOf],
  int32: () => [{ type: 'int32' }, integerOf],
  int64: ({ isWide }, { config }) =>
    isWide && config['bigint.unsigned.handling.mode'] === 'precise'
      ? decimalReading({ scale: 0 }, 'none')
      : [{ type: 'int64' }, integerOf],
  float: () => [{ type: 'float' }, numberOf],
  double: () => [{ type: 'double' }, numberOf],
  decimal: (type, { config }) => decimalReading(type, config['numeric.mapping']),
  bytes: () => [{ type: 'bytes' }, bytesOf],
  date: (_, scope) => temporalReading('date', 'days', scope),
  time: ({ isWide }, scope) => temporalReading('time', isWide ? 'microDuration' : 'microTime', scope),
  timestamp: (_, scope) => temporalReading('timestamp', 'microTimestamp', scope),
  timestamptz: (_, scope) => temporalReading('timestamp', 'zonedTimestamp', scope),
  string: () => text,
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

function temporalReading(plain: LogicalId, exact: LogicalId, { config, zone, zeroDate, onLoss }: ReadScope): Reading {
  const id = config['time.precision.mode'] === 'connect' ? plain : exact;
  const { kind, unit = 'nanoseconds' } = logical[id];
  const isLocal = id === 'timestamp' && exact === 'microTimestamp';
  const fix = id === plain ? 'set time.precision.mode=adaptive' : 'cast the column to text in a query';
  const shortened = `a time is shortened to ${unit}: ${fix}`;
  const isPlain = id === 'timestamp' && !(isLocal && config['db.timezone']);
  const parse = (raw: unknown): Nanoseconds => {
    if (typeof raw !== 'string') {
      const number = numberOf(raw);
      return nanosecondsOf(
        new Date(Math.round(Math.abs(number) < secondsMax ? number * 1_000 : number)),
        logical.timestamp,
      );
    }
    const ns = (plain === 'time' ? parseClock(raw) : undefined) ?? nanosecondsOf(raw, logical.zonedTimestamp);
    return isLocal && typeof ns === 'bigint' && !hasZone(raw) ? zone.instantOf(ns) : ns;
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
): Reading {
  const isShort = precision <= 18;
  if (scale === 0 && isShort && mapping !== 'none')
    return [{ type: precision > 9 ? 'int64' : precision > 4 ? 'int32' : precision > 2 ? 'int16' : 'int8' }, integerOf];
  if (scale !== 0 && (mapping === 'best_fit_eager_double' || (mapping === 'best_fit' && isShort)))
    return [{ type: 'double' }, numberOf];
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
