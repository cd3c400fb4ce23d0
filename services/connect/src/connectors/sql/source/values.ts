import { DataError } from '../../../api/errors.ts';
import { Decimal } from '../../../data/decimal.ts';
import { jsonText } from '../../../data/json.ts';
import { withScale } from '../../../data/physical.ts';
import { logicalSchemas, type Schema } from '../../../data/schema.ts';
import { type Fields, setField } from '../../../data/values.ts';
import { parseInt64, parseMoment } from '../../postgres/text.ts';
import type { Rows, SqlType } from '../database.ts';
import { secondsMax } from '../dialects/sqlite.ts';
import type { Config } from './settings.ts';

export interface RowReader {
  readonly schema: Schema;
  /** Throws a `DataError` if a value does not have the type of its column. */
  read(row: readonly unknown[]): Fields;
}

type Mapping = Config['numeric.mapping'];
type Reading = readonly [schema: Schema, read: (raw: unknown) => unknown];

export function rowReader(name: string, columns: Rows['columns'], mapping: Mapping): RowReader {
  const readings = columns.map((column) => [column.name, ...readingOf(column, mapping)] as const);
  const fields = readings.map(([field, schema]) => ({ name: field, schema: { ...schema, optional: true } }));
  return {
    schema: { type: 'struct', name, fields },
    read(row) {
      const value: Fields = {};
      for (const [index, [field, , read]] of readings.entries()) {
        try {
          setField(value, field, row[index] === null ? null : read(row[index]));
        } catch (error) {
          throw new DataError(`the column ${field} of ${name} cannot be read: ${(error as Error).message}`);
        }
      }
      return value;
    },
  };
}

function readingOf(type: SqlType, mapping: Mapping): Reading {
  const { kind } = type;
  switch (kind) {
    case 'boolean':
      return [{ type: kind }, booleanOf];
    case 'int16':
    case 'int32':
    case 'int64':
      return [{ type: kind }, integerOf];
    case 'float':
    case 'double':
      return [{ type: kind }, numberOf];
    case 'decimal':
      return decimalReading(type, mapping);
    case 'bytes':
      return [{ type: kind }, (raw) => (raw instanceof Uint8Array ? raw : Buffer.from(String(raw)))];
    case 'date':
    case 'time':
    case 'timestamp':
    case 'timestamptz':
      return [logicalSchemas[kind === 'timestamptz' ? 'timestamp' : kind], dateOf];
    default:
      return [{ type: 'string' }, (raw) => (typeof raw === 'string' ? raw : jsonText(raw))];
  }
}

/** Connect's decimals have a fixed scale, so a number without one is text. */
function decimalReading({ scale, precision = Number.POSITIVE_INFINITY }: SqlType, mapping: Mapping): Reading {
  const isShort = precision <= 18;
  if (scale === 0 && isShort && mapping !== 'none')
    return [{ type: precision > 9 ? 'int64' : precision > 4 ? 'int32' : precision > 2 ? 'int16' : 'int8' }, integerOf];
  if (scale !== 0 && (mapping === 'best_fit_eager_double' || (mapping === 'best_fit' && isShort)))
    return [{ type: 'double' }, numberOf];
  if (scale === undefined) return [{ type: 'string' }, String];
  return [logicalSchemas.decimal(scale), (raw) => withScale(Decimal.parse(String(raw)), scale)];
}

function booleanOf(raw: unknown): boolean {
  const text = String(raw instanceof Uint8Array ? raw[0] : raw);
  if (/^(?:[01tf]|true|false)$/i.test(text)) return /^[1t]/i.test(text);
  throw new DataError('the value is not a boolean');
}

function integerOf(raw: unknown): number | bigint {
  if (/^-?\d+$/.test(String(raw))) return parseInt64(String(raw));
  throw new DataError('the value is not an integer');
}

function numberOf(raw: unknown): number {
  if (raw === 'NaN' || (raw !== '' && !Number.isNaN(Number(raw)))) return Number(raw);
  throw new DataError('the value is not a number');
}

function dateOf(raw: unknown): Date {
  if (typeof raw === 'string') return new Date(parseMoment(raw).ms);
  const number = numberOf(raw);
  return new Date(Math.abs(number) < secondsMax ? number * 1_000 : number);
}
