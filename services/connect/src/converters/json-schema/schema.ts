// Derives the JSON Schema of a Connect schema, with the annotations of Confluent's converter.
import type { PluginConfig } from '../../api/plugin.ts';
import { jsonText } from '../../data/json.ts';
import { toPhysical } from '../../data/physical.ts';
import { type Field, logicalTypes, type Schema } from '../../data/schema.ts';
import { checkDepth, type Fields } from '../../data/values.ts';
import { decimalSetting } from '../json/payload.ts';
import { entryFields, enumSymbols, hasTextKeys } from '../registry/annotations.ts';

export const jsonSchemaSettings = {
  ...decimalSetting,
  'json.fail.invalid.schema': {
    type: 'boolean',
    default: false,
    doc: 'Whether values are validated against all keywords of the schema. Their types are always checked.',
  },
  'object.additional.properties': {
    type: 'boolean',
    default: true,
    doc: 'Whether the schema of a struct allows further properties. With false, adding a field is backward compatible.',
  },
  'use.optional.for.nonrequired': {
    type: 'boolean',
    default: false,
    doc: 'Whether properties outside `required` are optional even in a schema that a converter has registered.',
  },
} as const;

export type JsonSchemaOptions = PluginConfig<typeof jsonSchemaSettings>;

const namespace = 'io.confluent.connect.json';
export const jsonNames = { union: `${namespace}.OneOf`, enum: `${namespace}.Enum` } as const;

/** A value without a schema has the empty schema, which allows everything. */
export function jsonSchemaText(schema: Schema | undefined, options: JsonSchemaOptions): string {
  return jsonText(schema === undefined ? {} : typeOf(schema, options, 0));
}

function typeOf(schema: Schema, options: JsonSchemaOptions, depth: number): Fields {
  checkDepth(depth);
  const inner = (part: Schema): Fields => typeOf(part, options, depth + 1);
  const nulls = schema.optional ? [{ type: 'null' }] : [];
  if (schema.name === jsonNames.union && schema.fields !== undefined) {
    const branches = schema.fields.map((one, at) => ({
      ...inner({ ...one.schema, optional: false }),
      'connect.index': at,
    }));
    return { oneOf: [...nulls, ...branches] };
  }
  const base = baseOf(schema, options, inner);
  const parameters = Object.entries(schema.parameters ?? {}).filter(([key]) => !key.startsWith(namespace));
  const type = {
    ...base,
    title: schema.name,
    description: schema.doc,
    default: defaultOf(schema, base.type),
    'connect.version': schema.version,
    'connect.parameters': parameters.length > 0 ? Object.fromEntries(parameters) : undefined,
  };
  return schema.optional ? { oneOf: [...nulls, type] } : type;
}

function baseOf(schema: Schema, options: JsonSchemaOptions, inner: (part: Schema) => Fields): Fields {
  const objectOf = (fields: readonly Field[]): Fields => ({
    type: 'object',
    properties: Object.fromEntries(fields.map((one, at) => [one.name, { ...inner(one.schema), 'connect.index': at }])),
  });
  const { type } = schema;
  switch (type) {
    case 'struct':
      return {
        ...objectOf(schema.fields!),
        ...(!options['object.additional.properties'] && { additionalProperties: false }),
      };
    case 'array':
      return { type, items: inner(schema.items!) };
    case 'map':
      return hasTextKeys(schema)
        ? { type: 'object', additionalProperties: inner(schema.values!), 'connect.type': type }
        : { type: 'array', items: objectOf(entryFields(schema)), 'connect.type': type };
    case 'string':
    case 'boolean': {
      const symbols = enumSymbols(jsonNames.enum, schema);
      return symbols === undefined ? { type } : { enum: symbols.map(([symbol]) => symbol) };
    }
    case 'bytes': {
      const isNumeric = schema.name === logicalTypes.decimal && options['decimal.format'] === 'NUMERIC';
      return { type: isNumeric ? 'number' : 'string', 'connect.type': type };
    }
    case 'float':
    case 'double':
      return { type: 'number', 'connect.type': type === 'float' ? 'float32' : 'float64' };
    default:
      return { type: 'integer', 'connect.type': type };
  }
}

/** Composite defaults are not declared. */
function defaultOf(schema: Schema, jsonType: unknown): unknown {
  if ((schema.default ?? null) === null || jsonType === 'object' || jsonType === 'array') return undefined;
  return jsonType === 'number' ? schema.default : toPhysical(schema, '')(schema.default);
}
