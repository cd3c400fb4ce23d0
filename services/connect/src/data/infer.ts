import { DataError } from '../api/errors.ts';
import { Decimal } from './decimal.ts';
import { exactDouble, isSameNumber, pathOf } from './physical.ts';
import { type Field, logicalSchemas, logicalTypes, type Schema } from './schema.ts';
import { checkDepth, type Fields, getField, isFields, kindOf, placeOf } from './values.ts';

/** The inferred schema of a field that has only been null, or of the items of an empty array. Compare by identity. */
export const undetermined: Schema = { type: 'string', optional: true };

const string: Schema = { type: 'string', optional: true };
const boolean: Schema = { type: 'boolean', optional: true };
const integer: Schema = { type: 'int64', optional: true };
/** Some values have more digits than a double holds. */
const longInteger: Schema = { ...integer };
const double: Schema = { type: 'double', optional: true };
const bytes: Schema = { type: 'bytes', optional: true };
const timestamp: Schema = { ...logicalSchemas.timestamp, optional: true };
const fieldsMax = 10_000;
/** The scale for doubles whose digits are no longer known. An `int64` with it has the 38 digits that readers allow. */
const mixedScale = 18;

/**
 * Infers the schema of a value that has none. Every part of it is optional, an object is a struct, an integer is an
 * `int64`, and a `Date` is a `Timestamp`.
 *
 * `previous` is an earlier result. It is returned itself if it describes the value, and is otherwise widened by new
 * fields, from `int64` to `double`, or to a `Decimal` for numbers that a double would change. Throws a `DataError` if
 * the types cannot be reconciled.
 */
export function inferSchema(value: unknown, previous: Schema = undetermined): Schema {
  return widened(previous, value, '', 0);
}

/**
 * Changes the parts of an inferred schema that their values leave open: an integer can become a `double`, and a part
 * that has only been null can get any simple type. Returns the schema itself if nothing changes.
 */
export function retyped(schema: Schema, typeAt: (path: string) => string | undefined, path = ''): Schema {
  if (schema === integer) return typeAt(path) === 'double' ? double : schema;
  if (schema === undetermined) return [boolean, integer, double].find(({ type }) => type === typeAt(path)) ?? schema;
  if (schema.items !== undefined) {
    const items = retyped(schema.items, typeAt, `${path}[]`);
    return items === schema.items ? schema : { ...schema, items };
  }
  const fields = schema.fields?.map(({ name, schema: part }) => ({
    name,
    schema: retyped(part, typeAt, pathOf(path, name)),
  }));
  return fields?.some((field, i) => field.schema !== schema.fields?.[i]?.schema) ? { ...schema, fields } : schema;
}

function widened(known: Schema, value: unknown, path: string, depth: number): Schema {
  if (value === null || value === undefined) return known;
  checkDepth(depth);
  const isNew = known === undetermined;
  const simple = simpleSchemaOf(value);
  if (simple !== undefined && (isNew || known === simple)) return simple;
  if (typeof value === 'number' || typeof value === 'bigint' || value instanceof Decimal) {
    const isNumeric = known.name === logicalTypes.decimal || [integer, longInteger, double].includes(known);
    if (isNew || isNumeric) return widenedNumber(known, value, simple);
  } else if (Array.isArray(value) && (isNew || known.type === 'array')) {
    let items = known.items ?? undetermined;
    for (const item of value) items = widened(items, item, path, depth + 1);
    return items === known.items ? known : { type: 'array', optional: true, items };
  } else if (value instanceof Map && (isNew || known.type === 'map')) {
    let { keys = undetermined, values = undetermined } = known;
    for (const [key, item] of value) {
      keys = widened(keys, key, path, depth + 1);
      values = widened(values, item, path, depth + 1);
    }
    return keys === known.keys && values === known.values ? known : { type: 'map', optional: true, keys, values };
  } else if (isFields(value) && (isNew || known.type === 'struct')) {
    return widenedStruct(known, value, path, depth);
  }
  const reason = isNew ? 'which has no type in Connect' : `but it had the type ${known.name ?? known.type} before`;
  throw new DataError(`${placeOf(path)} is ${kindOf(value)}, ${reason}`);
}

function widenedNumber(known: Schema, value: number | bigint | Decimal, own: Schema | undefined): Schema {
  if (known.type === 'int64' && own?.type === 'int64') return longInteger;
  if ([known, own].every((one) => one === integer || one === double)) return double;
  const { scale } = value instanceof Decimal ? value : Decimal.parse(String(value));
  if (scale <= Number(known.parameters?.scale)) return known;
  if (own === double && scale > 2 * mixedScale)
    throw new DataError('a tiny double cannot share a field with long numbers');
  return { ...logicalSchemas.decimal(Math.max(scale, known === double ? mixedScale : 0)), optional: true };
}

function simpleSchemaOf(value: unknown): Schema | undefined {
  if (typeof value === 'string') return string;
  if (typeof value === 'boolean') return boolean;
  if (Number.isSafeInteger(value)) return integer;
  if (typeof value === 'bigint') return longInteger;
  if (typeof value === 'number' || (value instanceof Decimal && isPrintedDouble(value))) return double;
  if (value instanceof Uint8Array) return bytes;
  return value instanceof Date ? timestamp : undefined;
}

/** Many programs print a double with 17 digits, as in 0.10000000000000001. */
function isPrintedDouble(decimal: Decimal): boolean {
  const number = exactDouble(decimal);
  return number !== undefined && !isSameNumber(Decimal.parse(String(number)), decimal);
}

function widenedStruct(known: Schema, value: Fields, path: string, depth: number): Schema {
  let isChanged = known === undetermined;
  let present = 0;
  const fields = (known.fields ?? []).map((field): Field => {
    if (Object.hasOwn(value, field.name)) present++;
    const schema = widened(field.schema, getField(value, field.name), pathOf(path, field.name), depth + 1);
    isChanged ||= schema !== field.schema;
    return schema === field.schema ? field : { name: field.name, schema };
  });
  const names = Object.keys(value);
  if (names.length === present) return isChanged ? { type: 'struct', optional: true, fields } : known;
  const knownNames = new Set(fields.map(({ name }) => name));
  for (const name of names.filter((one) => !knownNames.has(one))) {
    fields.push({ name, schema: widened(undetermined, value[name], pathOf(path, name), depth + 1) });
  }
  if (fields.length > fieldsMax) throw new DataError(`${placeOf(path)} has more than ${fieldsMax} different fields`);
  return { type: 'struct', optional: true, fields };
}
