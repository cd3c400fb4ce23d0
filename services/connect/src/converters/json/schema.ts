// The JSON form of schemas, as it appears in the field `schema` of the envelope.
import { DataError } from '../../api/errors.ts';
import type { Field, Schema, SchemaType } from '../../data/schema.ts';
import { checkDepth, isFields } from '../../data/values.ts';
import { type PayloadFormat, payloadReader, payloadWriter } from './payload.ts';

const simpleTypes: readonly unknown[] = 'int8 int16 int32 int64 float double boolean string bytes'.split(' ');

/** Returns the JSON text of a schema, with its properties in Java's order. */
export function schemaText(schema: Schema, format: PayloadFormat, field?: string, depth = 0): string {
  checkDepth(depth);
  const inner = (part: Schema | undefined, name?: string): string | undefined =>
    part && schemaText(part, format, name, depth + 1);
  const members = {
    type: `"${schema.type}"`,
    items: inner(schema.items),
    keys: inner(schema.keys),
    values: inner(schema.values),
    fields: schema.fields && `[${schema.fields.map((one) => inner(one.schema, one.name)).join()}]`,
    optional: schema.optional === true,
    name: JSON.stringify(schema.name),
    version: schema.version,
    doc: JSON.stringify(schema.doc),
    parameters: JSON.stringify(schema.parameters),
    default: (schema.default ?? null) === null ? undefined : payloadWriter(schema, format)(schema.default),
    field: JSON.stringify(field),
  };
  const present = Object.entries(members).filter(([, text]) => text !== undefined);
  return `{${present.map(([name, text]) => `"${name}":${text}`).join()}}`;
}

/** Returns the schema that parsed JSON describes. */
export function schemaOfJson(json: unknown, format: PayloadFormat): Schema {
  if (!isFields(json)) throw new DataError('a schema is missing or is not a JSON object');
  const { type, optional, name, version, doc, parameters } = json;
  if (isFields(parameters) && Object.values(parameters).some((value) => typeof value !== 'string')) {
    throw new DataError('the parameters of a schema must be strings');
  }
  const schema: Schema = {
    type: type as SchemaType,
    ...(optional === true && { optional }),
    ...(typeof name === 'string' && { name }),
    ...(Number.isSafeInteger(version) && { version: version as number }),
    ...(typeof doc === 'string' && { doc }),
    ...(isFields(parameters) &&
      Object.keys(parameters).length > 0 && { parameters: parameters as Record<string, string> }),
    ...partsOf(json, format),
  };
  if ((json.default ?? null) === null) return schema;
  return { ...schema, default: payloadReader(schema, format)(json.default) };
}

function partsOf(
  { type, items, keys, values, fields }: Record<string, unknown>,
  format: PayloadFormat,
): Partial<Schema> {
  if (simpleTypes.includes(type)) return {};
  if (type === 'array') return { items: schemaOfJson(items, format) };
  if (type === 'map') return { keys: schemaOfJson(keys, format), values: schemaOfJson(values, format) };
  if (type !== 'struct') {
    throw new DataError(`the 'type' of a schema must be one of ${simpleTypes.join(', ')}, array, map and struct`);
  }
  if (!Array.isArray(fields)) throw new DataError("the schema of a struct needs the array 'fields'");
  const parsed = fields.map((field): Field => {
    if (typeof field?.field !== 'string') throw new DataError("each field of a struct needs its name in 'field'");
    return { name: field.field, schema: schemaOfJson(field, format) };
  });
  if (new Set(parsed.map(({ name }) => name)).size < parsed.length) {
    throw new DataError('the schema of a struct has two fields with the same name');
  }
  return { fields: parsed };
}
