// What the transforms of keys and values have in common.
import { DataError } from '../api/errors.ts';
import type { Configurable, PluginConfig, PluginSettings } from '../api/plugin.ts';
import type { ConnectRecord, Header } from '../api/record.ts';
import type { TransformPlugin } from '../api/transform.ts';
import { required } from '../data/physical.ts';
import type { Field, Schema, SchemaAndValue } from '../data/schema.ts';
import { bySchema, type Fields, fieldOrDefault, isFields, kindOf, setField } from '../data/values.ts';

/** Returns the new key or value of a record, and its new headers if they change. */
export type Change = (
  value: unknown,
  schema: Schema | undefined,
  record: ConnectRecord,
) => SchemaAndValue & { readonly headers?: readonly Header[] };

/** The two variants of a transform, which Java names `$Key` and `$Value`. */
export type Variants = Readonly<Record<'Key' | 'Value', TransformPlugin>>;

/** Defines a transform that applies to either the key or the value. */
export function variants<const S extends PluginSettings>(
  definition: Configurable<S> & { create(config: PluginConfig<S>, isKey: boolean): Change },
): Variants {
  const variant = (isKey: boolean): TransformPlugin<S> => ({
    ...definition,
    create(config) {
      const change = definition.create(config, isKey);
      return (record) => {
        const {
          schema,
          value,
          headers = record.headers,
        } = isKey
          ? change(record.key ?? null, record.keySchema, record)
          : change(record.value ?? null, record.valueSchema, record);
        return isKey
          ? { ...record, key: value, keySchema: schema, headers }
          : { ...record, value, valueSchema: schema, headers };
      };
    },
  });
  return { Key: variant(true), Value: variant(false) };
}

/** Extends a change so that null passes unchanged. */
export function skippingNull(change: Change): Change {
  return (value, schema, record) => (value === null ? { schema, value } : change(value, schema, record));
}

/** The setting `replace.null.with.default`. */
export const defaultSetting = {
  'replace.null.with.default': {
    type: 'boolean',
    default: false,
    doc: 'Whether a field that is null is replaced with the default value of its schema.',
  },
} as const;

/** The `refuse` of a list that needs at least one item. */
export function notEmpty(items: readonly string[] | string): string | undefined {
  return items.length === 0 ? 'it must not be empty' : undefined;
}

/** Returns the value as an object. Throws a `DataError` unless it is a struct, or an object without a schema. */
export function requireFields(value: unknown, schema: Schema | undefined): Fields {
  if (isFields(value) && (schema === undefined || schema.type === 'struct')) return value;
  if (value !== null && value !== undefined) {
    const found = schema === undefined ? kindOf(value) : `the type ${schema.type}`;
    throw new DataError(`the transform needs a struct or an object, but it received ${found}: check the converter`);
  }
  throw new DataError(
    'the transform needs a struct or an object, but it received null: skip tombstones with a predicate',
  );
}

/** Returns the fields of a schema. Throws a `DataError` unless it is a struct. */
export function fieldsOf(schema: Schema): readonly Field[] {
  if (schema.fields !== undefined) return schema.fields;
  throw new DataError(`the transform needs a struct, but the schema has the type ${schema.type}: check the converter`);
}

/** Returns a schema that is not optional and has no default. Java's transforms derive new schemas from this. */
export function basicsOf({ optional: _optional, default: _default, ...basics }: Schema): Schema {
  return basics;
}

/** Returns a struct with the name, version, documentation and parameters of `base`. */
export function structLike(base: Schema, fields: readonly Field[]): Schema {
  const names = new Set<string>();
  for (const { name } of fields) {
    if (names.has(name)) throw secondField(name);
    names.add(name);
  }
  return { ...basicsOf(base), fields };
}

function secondField(name: string): DataError {
  return new DataError(`the transform would create a second field with the name '${name}'`);
}

/** Changes the type or the content of a value. */
export interface Replacement {
  schema(schema: Schema): Schema;
  /** It is not called for null. */
  value(value: unknown, schema: Schema | undefined): unknown;
}

/** A field that is added to each record. */
export interface Addition extends Field {
  /** Returns the value, or undefined if the record has none. */
  value(record: ConnectRecord, hasSchema: boolean): unknown;
}

/** Changes of the top-level fields of a struct or an object. */
export interface Edits {
  readonly usesDefault: boolean;
  /** Whether the struct remains optional. This differs among Java's transforms. */
  readonly keepsOptional?: boolean;
  /** Returns the new name of a field, or undefined to remove the field. */
  readonly rename?: (name: string) => string | undefined;
  readonly replacements?: ReadonlyMap<string, Replacement>;
  readonly additions?: readonly Addition[];
}

/** A change of fields, and its effects on the schema and on the value without the additions. */
export interface FieldsChange extends Change {
  schemaOf(schema: Schema): Schema;
  copy(value: unknown, schema: Schema | undefined): Fields;
}

/** Returns a change that applies the edits. */
export function editFields(edits: Edits): FieldsChange {
  const { usesDefault, rename = (name) => name, replacements = new Map<string, Replacement>(), additions = [] } = edits;
  const planOf = bySchema((schema) => {
    const kept = fieldsOf(schema).flatMap((from) => {
      const [name, replacement] = [rename(from.name), replacements.get(from.name)];
      return name === undefined
        ? []
        : [{ from, replacement, name, schema: replacement?.schema(from.schema) ?? from.schema }];
    });
    const copy = (fields: Fields): Fields => {
      const result: Fields = {};
      for (const { from, replacement, name } of kept) {
        const value = fieldOrDefault(fields, from.name, from.schema, usesDefault);
        setField(
          result,
          name,
          value === null || replacement === undefined ? value : replacement.value(value, from.schema),
        );
      }
      return result;
    };
    const struct = structLike(schema, [
      ...kept.map(({ from, name, schema }) => ({ ...from, name, schema })),
      ...additions.map(({ name, schema }) => ({ name, schema })),
    ]);
    if (!edits.keepsOptional) return { copy, schema: struct };
    return {
      copy,
      schema: { ...schema, ...struct, ...(isFields(schema.default) && { default: copy(schema.default) }) },
    };
  });
  const copy = (value: unknown, schema: Schema | undefined): Fields => {
    const fields = requireFields(value, schema);
    return schema === undefined ? copyWithoutSchema(fields, edits) : planOf(schema).copy(fields);
  };
  const change: Change = (value, schema, record) => {
    const result = copy(value, schema);
    const plan = schema && planOf(schema);
    for (const addition of additions) {
      const added = addition.value(record, plan !== undefined);
      if (added === undefined && plan !== undefined && !addition.schema.optional) throw required(addition.name);
      if (added !== undefined || plan !== undefined) setField(result, addition.name, added ?? null);
    }
    return { schema: plan?.schema, value: result };
  };
  return Object.assign(change, { copy, schemaOf: (schema: Schema) => planOf(schema).schema });
}

function copyWithoutSchema(fields: Fields, { rename, replacements }: Edits): Fields {
  const result: Fields = {};
  for (const from of Object.keys(fields)) {
    const name = rename === undefined ? from : rename(from);
    if (name === undefined) continue;
    if (rename !== undefined && Object.hasOwn(result, name)) throw secondField(name);
    const [value, replacement] = [fields[from], replacements?.get(from)];
    setField(
      result,
      name,
      replacement === undefined || (value ?? null) === null ? value : replacement.value(value, undefined),
    );
  }
  return result;
}

/** Returns a change that replaces the whole key or value. */
export function replaceWhole(replacement: Replacement): Change {
  const schemaOf = bySchema(replacement.schema);
  return (value, schema) => ({
    schema: schema && schemaOf(schema),
    value: value === null ? null : replacement.value(value, schema),
  });
}
