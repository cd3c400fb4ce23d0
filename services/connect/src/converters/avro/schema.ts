// Derives the Avro schema of a Connect schema, with the names and annotations of Confluent's converter.
import type { PluginConfig } from '../../api/plugin.ts';
import { jsonText } from '../../data/json.ts';
import { scaleOf, toPhysical } from '../../data/physical.ts';
import { type Field, logicalTypes, type Schema } from '../../data/schema.ts';
import { logicalIdOf } from '../../data/types.ts';
import { checkDepth, entriesOf, type Fields } from '../../data/values.ts';
import { entryFields, enumSymbols, hasTextKeys, precisionParameter, unusedName } from '../registry/annotations.ts';
import { type ConformOptions, identifier, scrubSetting } from '../registry/conform.ts';
import { avroLogicalTypes } from './logical.ts';

export const avroSettings = {
  'connect.meta.data': {
    type: 'boolean',
    default: true,
    doc: 'Whether the Avro schema has annotations such as `connect.name`, from which a sink restores the exact schema.',
  },
  'enhanced.avro.schema.support': {
    type: 'boolean',
    default: false,
    doc: 'Whether enums are written as enums instead of strings, and the fields of unions have full names.',
  },
  ...scrubSetting,
} as const;

export type AvroOptions = PluginConfig<typeof avroSettings> &
  ConformOptions & {
    /** Whether Debezium's types also have Avro's logical types, unlike in Confluent's converter. */
    readonly isForFiles?: boolean;
  };

const namespace = 'io.confluent.connect.avro';
export const avroNames = {
  unnamed: `${namespace}.ConnectDefault`,
  mapEntry: `${namespace}.MapEntry`,
  union: `${namespace}.Union`,
  enum: `${namespace}.Enum`,
  anything: `${namespace}.Anything`,
  fixedSize: 'connect.fixed.size',
} as const;

export const defaultPrecision = 64;

const integers: Readonly<Record<string, string>> = { int8: 'int', int16: 'int', int32: 'int', int64: 'long' };

interface Scope {
  readonly options: Partial<AvroOptions>;
  /** The full names of the types that have been defined, by their content. */
  readonly defined: Map<string, string>;
  readonly names: Set<string>;
  readonly namespace: string;
  readonly depth: number;
}

export function avroSchemaText(schema: Schema, options: Partial<AvroOptions>): string {
  return jsonText(typeOf(schema, { options, defined: new Map(), names: new Set(), namespace: '', depth: 0 }));
}

function typeOf(schema: Schema, outer: Scope): unknown {
  checkDepth(outer.depth);
  const scope = { ...outer, depth: outer.depth + 1 };
  if (schema.name === avroNames.union && schema.fields !== undefined) {
    const branches = schema.fields.map((field) => requiredTypeOf(field.schema, scope, field.name));
    return schema.optional ? ['null', ...branches] : branches;
  }
  const type = requiredTypeOf(schema, scope);
  if (!schema.optional) return type;
  // The default of a union belongs to its first branch.
  return defaultOf(schema) === undefined ? ['null', type] : [type, 'null'];
}

/** `branch` is the name of the union's field, if the type is a branch. */
function requiredTypeOf(schema: Schema, scope: Scope, branch?: string): unknown {
  const base = baseOf(schema, scope, branch);
  if (typeof base === 'string') return base;
  const id = schema.name?.startsWith('io.debezium.') && !scope.options.isForFiles ? undefined : logicalIdOf(schema);
  const type = {
    ...base,
    ...(scope.options['connect.meta.data'] !== false && {
      'connect.doc': schema.doc,
      'connect.version': schema.version,
      'connect.parameters': schema.parameters,
      'connect.default': defaultOf(schema),
      'connect.name': schema.name,
      'connect.type': schema.type === 'int8' || schema.type === 'int16' ? schema.type : undefined,
    }),
    logicalType: id && avroLogicalTypes[id],
  };
  return Object.values(type).filter((value) => value !== undefined).length === 1 ? base.type : type;
}

/** Returns a type without its annotations, or the name of a type that is already defined. */
function baseOf(schema: Schema, scope: Scope, branch: string | undefined): Fields | string {
  const { type, name = avroNames.unnamed, parameters = {} } = schema;
  if (type === 'struct') return recordOf(name, schema.fields!, scope);
  if (type === 'array') return { type, items: typeOf(schema.items!, scope) };
  if (type === 'map') {
    if (hasTextKeys(schema)) return { type, values: typeOf(schema.values!, scope) };
    const entry = recordOf(schema.name ?? avroNames.mapEntry, entryFields(schema), scope, 'entry');
    const isKnown = typeof entry === 'string' || (schema.name === undefined && entry.name === 'MapEntry');
    return { type: 'array', items: isKnown ? entry : { ...entry, 'connect.internal.type': 'MapEntry' } };
  }
  const symbols = enumSymbols(avroNames.enum, schema)?.map(([symbol]) => symbol);
  // As a string, an enum could collide with another branch.
  if (type === 'string' && symbols && (scope.options['enhanced.avro.schema.support'] || branch !== undefined)) {
    // No registry checks the schema of a file.
    if (scope.options.isForFiles) for (const symbol of symbols) identifier(symbol, {});
    return named('enum', parameters[avroNames.enum] ?? name, symbols, scope, () => ({ symbols }));
  }
  const decimal = name === logicalTypes.decimal && {
    scale: scaleOf(schema),
    precision: Number(parameters[precisionParameter] ?? defaultPrecision),
  };
  if (type !== 'bytes' || !(avroNames.fixedSize in parameters)) return { type: integers[type] ?? type, ...decimal };
  const fixed = { size: Number(parameters[avroNames.fixedSize]), ...decimal };
  return named('fixed', (decimal && branch) || name, fixed, scope, () => fixed);
}

function recordOf(name: string, fields: readonly Field[], scope: Scope, role?: 'entry'): Fields | string {
  return named('record', name, [fields, role], scope, (inner) => ({
    fields: fields.map(({ name: field, schema }) => ({
      name: identifier(field, scope.options),
      type: typeOf(schema, inner),
      default: defaultOf(schema) ?? (schema.optional ? null : undefined),
    })),
  }));
}

/** Avro allows one definition for a name. A different type with the same name receives a number. */
function named(type: string, name: string, content: unknown, scope: Scope, define: (inner: Scope) => Fields) {
  const parts = name.split('.').map((part) => identifier(part, scope.options));
  const space = parts.length > 1 ? parts.slice(0, -1).join('.') : scope.namespace;
  const prefix = space && `${space}.`;
  const key = jsonText([space, name, content]);
  const known = scope.defined.get(key);
  if (known !== undefined) return known;
  const full = unusedName(prefix + parts.at(-1), scope.names);
  scope.defined.set(key, full);
  const own = { type, name: full.slice(prefix.length), namespace: space === scope.namespace ? undefined : space };
  return { ...own, ...define({ ...scope, namespace: space }) };
}

/** Returns the default in Avro's JSON. Of the composite defaults, only empty arrays and maps are declared. */
function defaultOf(schema: Schema): unknown {
  const { type, default: value } = schema;
  if (value === undefined || value === null || type === 'struct') return undefined;
  if (type === 'array' || type === 'map') {
    if ((entriesOf(value) ?? (value as unknown[])).length > 0) return undefined;
    return hasTextKeys(schema) ? {} : [];
  }
  const physical = toPhysical(schema, '')(value);
  if (Buffer.isBuffer(physical)) return widened(physical, schema).toString('latin1');
  return typeof physical === 'number' && !Number.isFinite(physical) ? undefined : physical;
}

/** Extends the sign of a decimal to the size of its `fixed` type. */
export function widened(bytes: Buffer, { name, parameters }: Schema): Buffer {
  const missing = name === logicalTypes.decimal ? Number(parameters?.[avroNames.fixedSize]) - bytes.length : 0;
  return missing > 0 ? Buffer.concat([Buffer.alloc(missing, bytes[0]! < 0x80 ? 0 : 0xff), bytes]) : bytes;
}
