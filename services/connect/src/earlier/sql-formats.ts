// Release 0.3.0 stored the physical value of each logical type that it did not know, and knew none of Debezium's types
// in Protobuf. A column of text or JSON, and any column of SQLite, can hold that format as well as the current one.

import type { ColumnType, Dialect } from '../connectors/sql/database.ts';
import { type Encoding, encodingOf } from '../connectors/sql/sink/cells.ts';
import { fit } from '../connectors/sql/sink/fit.ts';
import type { Fit } from '../connectors/sql/sink/misfit.ts';
import { protobufNames } from '../converters/protobuf/schema.ts';
import { logicalTypes, type Schema } from '../data/schema.ts';
import { type LogicalId, logical, logicalIdOf } from '../data/types.ts';
import { byIdentity } from '../data/values.ts';

/** Recognize the text of a stored value, or of an array of them. A text that matches both is in the current format. */
interface Patterns {
  readonly earlier: RegExp;
  readonly current: RegExp;
}

export interface EarlierFormat extends Patterns {
  readonly fit: Fit;
  /** Whether only stored values can show that 0.3.0 wrote this format, and the schema cannot. */
  readonly needsEvidence?: boolean;
}

/** Stands for stored bytes when they are matched against the patterns. */
export const storedBytes = '\0';

const counts: Patterns = { earlier: /^[[{]*(?:null, ?)*-?\d/i, current: /\d[-:]\d/ };
/** Protobuf turned a null into an empty string. */
const isoTimes: Patterns = { earlier: /\dT.*Z|^$/, current: /^[^T]*\d[-:]\d[^T]*$/ };
const patterns: Partial<Record<LogicalId, Patterns>> = {
  ...{ zonedTimestamp: isoTimes, date: isoTimes, time: isoTimes, timestamp: isoTimes },
  variableDecimal: { earlier: /"scale\\?"/, current: /^[^s]*\d[^s]*$/ },
  decimal: { earlier: /\d/, current: /"/ },
  bits: { earlier: /"/, current: /"[01]+"/ },
  // The documents of an array were strings, and are now embedded.
  json: { earlier: /"(?:[[{\d-]|\\"|true|false|null)/, current: /^\[+(?:null, ?)*[{\dtf-]/ },
};
const neverKnown: readonly LogicalId[] = [
  'microDuration',
  'nanoDuration',
  'microInstant',
  'nanoInstant',
  'bits',
  'json',
];
/** Release 0.3.0 knew these under Debezium's names, but not as Avro's own logical types. */
const alsoInAvro: readonly LogicalId[] = ['microTime', 'milliTimestamp', 'microTimestamp', 'nanoTimestamp'];

const isFromProtobuf = ({ parameters }: Schema): boolean => parameters?.[protobufNames.tag] !== undefined;
const elementOf = (schema: Schema): Schema => (schema.items ? elementOf(schema.items) : schema);
const physicalOf = ({ type, items }: Schema): Schema => (items ? { type, items: physicalOf(items) } : { type });

const physicalFormatOf = byIdentity(({ schema }: Encoding): EarlierFormat | false => {
  const id = logicalIdOf(elementOf(schema));
  const found = id && (patterns[id] ?? (logical[id].unit && counts));
  if (!found || ((id === 'json' || id === 'bits') && !schema.items)) return false;
  const isNested = schema.items?.items !== undefined;
  const physical = encodingOf(isNested ? { type: 'array' } : physicalOf(schema));
  const format: EarlierFormat = { ...found, fit: (given, _, column, scope) => fit(given, physical, column, scope) };
  if (isNested || neverKnown.includes(id) || (isFromProtobuf(schema) && !(id in logicalTypes))) return format;
  // Shorter numbers are more likely the seconds of another writer.
  return alsoInAvro.includes(id) && { ...format, earlier: /\d{11}/, needsEvidence: true };
});

/** Release 0.3.0 left these values to SQLite, which keeps bytes in a text column and prints numbers as C does. */
const blobs: EarlierFormat = { earlier: /^\0$/, current: /[^\0]/, fit: (given) => given };
const printedNumbers: EarlierFormat = {
  earlier: /\.0(?:e|$)|e-0|e\+1[7-9]$/,
  current: /^-?(?:\de|0\.0000|\d{17,}$)|e-\d$/,
  needsEvidence: true,
  fit(given) {
    const size = Math.abs(given as number);
    if (Number.isSafeInteger(given) || !Number.isFinite(given)) return String(given);
    const text = size < 1e-4 || size >= 1e17 ? (given as number).toExponential() : String(given);
    return text.replace(/^-?\d+(?=e|$)/, '$&.0').replace(/e-(\d)$/, 'e-0$1');
  },
};

/** Returns the format in which 0.3.0 may have filled such a column, unless that is the current format. */
export function earlierFormat(encoding: Encoding, { kind }: ColumnType, dialect: Dialect): EarlierFormat | false {
  if (dialect.hasDynamicTypes && kind === 'string') {
    if (encoding.kind === 'bytes' || encoding.kind === 'bits') return blobs;
    if (encoding.kind === 'float' || encoding.kind === 'double') return printedNumbers;
  }
  return (dialect.hasDynamicTypes || kind === 'string' || kind === 'json') && physicalFormatOf(encoding);
}

/**
 * Returns the parameter with which 0.3.0 stored a time that has nanoseconds, so that an upsert finds its row. It cut
 * the types that it knew to microseconds, and left text to the database.
 */
export function inMicroseconds(parameter: unknown, encoding: Encoding): unknown {
  if (Array.isArray(parameter)) return parameter.map((item) => inMicroseconds(item, encoding));
  const wasKnown = logicalIdOf(elementOf(encoding.schema)) !== undefined && !isFromProtobuf(encoding.schema);
  return wasKnown && typeof parameter === 'string' ? parameter.replace(/(\.\d{6})\d{3}(?=$| BC)/, '$1') : parameter;
}
