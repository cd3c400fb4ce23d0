// The physical form of a logical type means nothing without its schema: 21945 is a date, and `B88=` is 19.99.
import { DataError } from '../api/errors.ts';
import { clockText, isoText, parseClock } from './moment.ts';
import { type Conversion, unscaledBytes } from './physical.ts';
import type { Schema } from './schema.ts';
import { bitsOf, decimalOf, logicalIdOf, nanosecondsOf, temporalValue, typeOf, unitNs } from './types.ts';
import { arrayAt, bySchema, entriesAt, fieldsAt, getField, isFields, placeOf, setField } from './values.ts';

/** Returns the conversion of a logical type to a `Decimal` or to text, or undefined if the type needs none. */
export function readableForm(schema: Schema): Conversion | undefined {
  const type = typeOf(schema);
  const { kind } = type;
  if (kind === 'decimal') return decimalOf;
  if (kind === 'bits') return (value) => bitsOf(value, schema);
  if (type.unit === undefined) return undefined;
  return (value) => {
    const ns = nanosecondsOf(value, type);
    if (typeof ns === 'string') return ns;
    if (kind === 'time' || kind === 'duration') return clockText(ns);
    return isoText(ns, kind !== 'date') + (kind === 'instant' ? 'Z' : '');
  };
}

/** Extends the reader of a physical form to the readable form of the same type. */
export function orReadable(read: Conversion, schema: Schema, path: string): Conversion {
  const [id, type] = [logicalIdOf(schema), typeOf(schema)];
  const { kind, unit } = type;
  if (id === 'variableDecimal')
    return (json) => {
      if (isFields(json)) return read(json);
      const { scale, unscaled } = decimalOf(json);
      return { scale, value: unscaledBytes(unscaled) };
    };
  if (id === 'bits')
    return (json) => {
      // The base64 of so few bytes has padding or another length.
      if (typeof json !== 'string' || !/^[01]+$/.test(json) || json.length !== Number(schema.parameters?.length))
        return read(json);
      const hex = BigInt(`0b${json}`).toString(16);
      return Buffer.from(hex.padStart(2 * Math.ceil(json.length / 8), '0'), 'hex').reverse();
    };
  if (id === undefined || unit === undefined) return read;
  return (json) => {
    if (typeof json !== 'string') return read(json);
    const ns = kind === 'time' || kind === 'duration' ? parseClock(json) : nanosecondsOf(json, type);
    if (ns !== undefined && (typeof ns === 'string' || ns % unitNs[unit] === 0n)) return temporalValue(ns, id);
    throw new DataError(`${placeOf(path)} is not a ${kind} in ${unit}`);
  };
}

/** Returns a value that needs no schema: times are ISO 8601 text, decimals are a `Decimal`, and bits are digits. */
export function readable(value: unknown, schema: Schema | undefined): unknown {
  const convert = schema && (value ?? null) !== null && conversionOf(schema);
  return convert ? convert(value) : value;
}

const conversionOf: (schema: Schema) => Conversion | null = bySchema((schema) => {
  const { fields = [], items, keys, values } = schema;
  const simple = readableForm(schema);
  if (simple !== undefined) return simple;
  if (items && conversionOf(items)) return (array) => arrayAt('', array).map((item) => readable(item, items));
  if (keys && values && (conversionOf(keys) || conversionOf(values)))
    return (map) => new Map(entriesAt('', map).map(([key, item]) => [readable(key, keys), readable(item, values)]));
  const changed = fields.filter((field) => conversionOf(field.schema));
  if (changed.length === 0) return null;
  return (struct) => {
    const result = { ...fieldsAt('', struct) };
    for (const { name, schema: part } of changed)
      if (getField(result, name) !== null) setField(result, name, readable(result[name], part));
    return result;
  };
});
