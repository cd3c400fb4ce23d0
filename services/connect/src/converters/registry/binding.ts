// Values are converted according to the registered schema in both directions. Writing therefore works alike for a
// schema that the converter has derived and for one that `use.latest.version` selects.
import { DataError } from '../../api/errors.ts';
import { Decimal } from '../../data/decimal.ts';
import { type Conversion, fromPhysical, pathOf, required, toPhysical } from '../../data/physical.ts';
import { logicalTypes, type Schema } from '../../data/schema.ts';
import {
  arrayAt,
  depthMax,
  entriesAt,
  type Fields,
  fieldsAt,
  getField,
  ownField,
  placeOf,
  setField,
} from '../../data/values.ts';

/** Connects a type of Avro, Protobuf or JSON Schema with its counterpart in Connect. */
export interface Binding {
  readonly schema: Schema;
  /** Converts a value of the format's library, which is not null, to a value of Connect. */
  readonly read: Conversion;
  /** The inverse of `read`. */
  readonly write: Conversion;
}

/** A field of a struct or a branch of a union. */
export interface Member extends Binding {
  readonly name: string;
}

/** Stands for a type that Connect cannot describe. A value that contains such a type has no schema. */
export const indescribable: Schema = { type: 'struct' };

/** A short text can describe a huge tree by repeating named types. */
export const schemaPartsMax = 50_000;

/** Returns the schema, unless it is too large or has a part that Connect cannot describe. */
export function describable(schema: Schema): Schema | undefined {
  let budget = schemaPartsMax;
  const fits = ({ type, fields, items, keys, values }: Schema, depth: number): boolean => {
    if (budget-- === 0 || depth > depthMax || (type === 'struct' && fields === undefined)) return false;
    const parts = fields?.map((field) => field.schema) ?? [items, keys, values];
    return parts.every((part) => part === undefined || fits(part, depth + 1));
  };
  return fits(schema, 0) ? schema : undefined;
}

/** Binds a named type once. A reference to a type that is still being bound is recursive. */
export function bindOnce<Key>(known: Map<Key, Binding>, key: Key, bind: () => Binding): Binding {
  if (known.has(key)) return known.get(key)!;
  known.set(key, { schema: indescribable, read: (one) => bound.read(one), write: (one) => bound.write(one) });
  const bound = bind();
  known.set(key, bound);
  return bound;
}

/** Adds the defined properties to the schema of a binding. Parameters are merged. */
export function annotated(binding: Binding, more: { [Key in keyof Schema]?: Schema[Key] | undefined }): Binding {
  const merged = { ...binding.schema.parameters, ...more.parameters };
  const all = { ...more, parameters: Object.keys(merged).length > 0 ? merged : undefined };
  const defined = Object.entries(all).filter(([, value]) => value !== undefined);
  return { ...binding, schema: { ...binding.schema, ...Object.fromEntries(defined) } };
}

/** Reads a value that may be null. */
export function readPart({ schema, read }: Binding, native: unknown, path: string): unknown {
  return native === null || native === undefined ? forNull(schema, native, path) : read(native);
}

/** Writes a value that may be null. */
export function writePart({ schema, write }: Binding, given: unknown, path: string): unknown {
  const value = given ?? forNull(schema, given, path);
  return value === null ? null : write(value);
}

/** A default stands for a missing value, and not for null. */
function forNull(schema: Schema, value: unknown, path: string): unknown {
  if (schema.optional) return null;
  if (value === null || schema.default === undefined) throw required(path);
  return schema.default;
}

/** Binds a type that the library represents by its physical form. */
export function bindSimple(schema: Schema, path: string): Binding {
  const [read, write] = [fromPhysical(schema, path), toPhysical(schema, path)];
  if (schema.name === undefined) return { schema, read, write };
  // Plain JSON has numbers in the place of logical values.
  const logical = schema.name === logicalTypes.decimal ? (value: number) => Decimal.parse(String(value)) : read;
  return { schema, read, write: (value) => write(typeof value === 'number' ? logical(value) : value) };
}

export function bindArray(items: Binding, path: string): Binding {
  const each = (convert: typeof readPart) => (all: unknown) =>
    arrayAt(path, all).map((item) => convert(items, item, path));
  return { schema: { type: 'array', items: items.schema }, read: each(readPart), write: each(writePart) };
}

/** Binds a map that the library represents as an object, or as an array of entries with a `key` and a `value`. */
export function bindMap(keys: Binding, values: Binding, form: 'object' | 'entries', path: string): Binding {
  const each = (convert: typeof readPart, pairs: unknown[][]): [unknown, unknown][] =>
    pairs.map(([key, value]) => [convert(keys, key, path), convert(values, value, path)]);
  const pairOf = (entry: unknown): unknown[] => [fieldsAt(path, entry).key, (entry as Fields).value];
  return {
    schema: { type: 'map', keys: keys.schema, values: values.schema },
    read(native) {
      const pairs = each(readPart, form === 'object' ? entriesAt(path, native) : arrayAt(path, native).map(pairOf));
      const hasNames = keys.schema.type === 'string' && pairs.every(([key]) => key !== null);
      return hasNames ? Object.fromEntries(pairs) : new Map(pairs);
    },
    write(map) {
      const pairs = each(writePart, entriesAt(path, map));
      return form === 'object' ? Object.fromEntries(pairs) : pairs.map(([key, value]) => ({ key, value }));
    },
  };
}

export function bindStruct(members: readonly Member[], path: string): Binding {
  const names = new Set(members.map(({ name }) => name));
  const placed = members.map((member) => ({ ...member, path: pathOf(path, member.name) }));
  const each = (convert: typeof readPart, given: Fields): Fields => {
    const result: Fields = {};
    for (const one of placed) setField(result, one.name, convert(one, ownField(given, one.name), one.path));
    return result;
  };
  return {
    schema: { type: 'struct', fields: members.map(({ name, schema }) => ({ name, schema })) },
    read: (native) => each(readPart, fieldsAt(path, native)),
    write(value) {
      const fields = fieldsAt(path, value);
      const unknown = Object.keys(fields).find((name) => !names.has(name) && getField(fields, name) !== null);
      if (unknown === undefined) return each(writePart, fields);
      throw new DataError(`${placeOf(pathOf(path, unknown))} is not in the registered schema`);
    },
  };
}

/** Binds a union, which Connect represents as a struct with one field set. `write` returns the value of that branch. */
export function bindUnion(name: string, branches: readonly Member[], path: string): Binding {
  // A default would set a second branch.
  const members = branches.map((one) => ({ ...one, schema: { ...one.schema, optional: true, default: undefined } }));
  const struct = annotated(bindStruct(members, path), { name });
  return {
    ...struct,
    write(value) {
      const present = Object.values(struct.write(value) as Fields).filter((one) => one !== null);
      if (present.length > 1) throw new DataError(`${placeOf(path)} is a union, so only one of its fields may be set`);
      return present[0] ?? null;
    },
  };
}
