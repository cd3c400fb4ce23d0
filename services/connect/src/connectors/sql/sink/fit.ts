// Databases round, shorten and reinterpret values without an error, so each value is checked against its column first.
import { isUtf8 } from 'node:buffer';
import { DataError } from '../../../api/errors.ts';
import { Decimal } from '../../../data/decimal.ts';
import { parseJson } from '../../../data/json.ts';
import { bufferOf } from '../../../data/values.ts';
import { mapArrayText, parseBytes } from '../../postgres/text.ts';
import type { ColumnType } from '../database.ts';
import { type Encoding, inferred } from './cells.ts';
import { fitAffinity, fitBits, fitDecimal, fitFloat, fitInteger, fitYear } from './fit-numbers.ts';
import { fitInterval, fitMoment, fitTime } from './fit-times.ts';
import { type Fit, finerFraction, Misfit, notA, textOf } from './misfit.ts';

const fitString: Fit = (given, encoding, { length, byteLength }, { zone }) => {
  const value = encoding.encode(given, zone);
  // SQLite and MySQL have 1 and 0 for booleans.
  if (typeof value === 'boolean') return value;
  if (Buffer.isBuffer(value) && !isUtf8(value)) return new Misfit('is not text in UTF-8', value);
  const text = textOf(value);
  if (!text.isWellFormed()) return new Misfit('has half of a surrogate pair', text);
  const hasMoreCharacters = length !== undefined && text.length > length && [...text].length > length;
  const hasMoreBytes = byteLength !== undefined && 3 * text.length > byteLength && Buffer.byteLength(text) > byteLength;
  return hasMoreCharacters || hasMoreBytes ? new Misfit('is too long', text, { kind: 'string' }) : text;
};

/** MySQL takes a number for the position of a label, and ignores case. */
const fitLabels: Fit = (given, encoding, { kind, labels = [] }, { zone }) => {
  const text = textOf(encoding.encode(given, zone));
  const members = kind === 'enum' ? [text] : text === '' ? [] : text.split(',');
  return members.every((one) => labels.includes(one)) ? text : new Misfit('is not a label of the column', text);
};

const fitBytes: Fit = (given, encoding, { length, isFixed }, { zone }) => {
  const bytes = given instanceof Uint8Array ? bufferOf(given) : Buffer.from(textOf(encoding.encode(given, zone)));
  // Only PostgreSQL has no limit, and it has this text for bytes.
  if (length === undefined)
    return typeof given === 'string' && /^\\x[\da-f]*$/i.test(given) && given.length % 2 === 0
      ? parseBytes(given)
      : bytes;
  return (isFixed ? bytes.length === length : bytes.length <= length)
    ? bytes
    : new Misfit('has another length', bytes, { kind: 'bytes' });
};

const jsonStrings = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

/** A binary JSON column keeps the last of repeated names. In MySQL, it also has numbers of 64 bits. */
const fitJson: Fit = (given, encoding, column, scope) => {
  const text = typeof given === 'boolean' ? String(given) : fitString(given, encoding, column, scope);
  const { bits } = column;
  if (
    typeof text !== 'string' ||
    (bits === undefined && typeof given === 'object' && !encoding.items && encoding.kind !== 'bytes')
  )
    return text;
  let [names, isRounded] = [0, false];
  const visit = (part: unknown): void => {
    if (part instanceof Decimal) isRounded = true;
    else if (typeof part === 'bigint') isRounded ||= part < -(2 ** 63) || part >= 2 ** 64;
    else if (typeof part === 'object' && part !== null) {
      const members = Object.values(part);
      if (!Array.isArray(part)) names += members.length;
      members.forEach(visit);
    }
  };
  visit(parseJson(text));
  if (isRounded && bits !== undefined) return new Misfit('has a number with too many digits', text, { kind: 'json' });
  const isRepeated = text.replace(jsonStrings, '').split(':').length - 1 > names;
  return isRepeated ? new Misfit('repeats a name in an object', text, { kind: 'json' }) : text;
};

/** PostgreSQL would read bytes as the binary format of the type. */
const fitBoolean: Fit = (given, encoding, _, scope) => {
  const value = encoding.encode(given, scope.zone);
  return Buffer.isBuffer(value) ||
    (scope.isEvent && encoding.kind === 'string' && !/^(?:t|f|true|false)$/.test(value as string))
    ? notA('a boolean', value, encoding, scope)
    : value;
};

const fits: Readonly<Record<ColumnType['kind'], Fit>> = {
  ...{ integer: fitInteger, year: fitYear, decimal: fitDecimal, money: fitDecimal, float: fitFloat, double: fitFloat },
  ...{ date: fitMoment, timestamp: fitMoment, timestamptz: fitMoment, time: fitTime, timetz: fitTime },
  ...{ string: fitString, enum: fitLabels, set: fitLabels, json: fitJson, bytes: fitBytes, bits: fitBits },
  ...{ interval: fitInterval, boolean: fitBoolean, affinity: fitAffinity },
  other: (given, encoding, _, { zone }) =>
    given instanceof Uint8Array ? bufferOf(given) : encoding.encode(given, zone),
};

const uuid = /^\{?(?:[\da-f]{4}-?){8}\}?$/i;

/** The database would refuse such a value too, but without saying which column has the wrong type. */
function syntaxProblem(given: unknown, { kind }: Encoding, column: ColumnType): string | undefined {
  if (column.syntax === 'uuid')
    return kind === 'uuid' || kind === 'bytes' || uuid.test(String(given)) ? undefined : 'a UUID';
  if (column.kind === 'boolean') return /^int/.test(kind) && Number(given) >>> 1 !== 0 ? 'a boolean' : undefined;
  if (kind !== 'string' || (column.syntax ?? column.kind) !== 'json') return undefined;
  try {
    return void JSON.parse(given as string);
  } catch {
    return 'JSON';
  }
}

export const fit: Fit = (given, encoding, column, scope) => {
  if (column.isArray) return fitArray(given, encoding, column, scope);
  const expected = scope.isEvent && syntaxProblem(given, encoding, column);
  return expected ? notA(expected, given, encoding, scope) : fits[column.kind](given, encoding, column, scope);
};

/** The polling source has an array as PostgreSQL's text. */
const fitArray: Fit = (given, encoding, column, scope) => {
  let misfit: Misfit | undefined;
  const fitItem = (item: unknown, itemEncoding = inferred(item)): unknown => {
    if (item === null || itemEncoding === undefined) return null;
    if (Array.isArray(item) && column.kind !== 'json') return item.map((one) => fitItem(one, itemEncoding.items));
    const value = fits[column.kind](item, itemEncoding, column, scope);
    if (!(value instanceof Misfit)) return value;
    if (misfit === undefined || (misfit.problem === finerFraction && value.problem !== finerFraction)) misfit = value;
    return value.value;
  };
  if (typeof given === 'string' && (column.kind === 'other' || column.kind === 'bytes')) return given;
  if (typeof given !== 'string' && !Array.isArray(given)) throw new DataError('the value is not an array');
  const value =
    typeof given === 'string'
      ? mapArrayText(given, (item) => String(fitItem(item)))
      : given.map((item) => fitItem(item, encoding.items));
  return misfit ? new Misfit(misfit.problem, value, misfit.wider) : value;
};
