// Binds an Avro schema. Its codec must wrap all unions, so that a branch is always `{ name: value }`.
import type { AvroFormat } from '@naru/schema-registry/codecs';
import { DataError } from '../../api/errors.ts';
import { pathOf } from '../../data/physical.ts';
import { logicalSchemas, type Schema, type SchemaType } from '../../data/schema.ts';
import { type Fields, fieldsAt, isFields } from '../../data/values.ts';
import { annotationsOf, enumParameters, precisionParameter, withDefault } from '../registry/annotations.ts';
import {
  annotated,
  type Binding,
  bindArray,
  bindMap,
  bindOnce,
  bindSimple,
  bindStruct,
  bindUnion,
  type Member,
} from '../registry/binding.ts';
import { identifier } from '../registry/conform.ts';
import { anything } from './anything.ts';
import { schemaOfAvro } from './logical.ts';
import { type AvroOptions, avroNames, defaultPrecision, widened } from './schema.ts';

interface Scope {
  readonly options: Partial<AvroOptions>;
  readonly named: Map<string, Binding>;
  /** The key and the value of each record that is the entry of a map. */
  readonly entries: Map<string, readonly Member[]>;
  readonly namespace: string;
}

export function bindAvro({ json }: AvroFormat, options: Partial<AvroOptions>): Binding {
  const scope: Scope = { options, named: new Map(), entries: new Map(), namespace: '' };
  return bind(json, scope, '');
}

const primitives = new Map<unknown, SchemaType>([
  ...(['boolean', 'float', 'double', 'string', 'bytes'] as const).map((type) => [type, type] as const),
  ['int', 'int32'],
  ['long', 'int64'],
  // Connect has no type for null alone.
  ['null', 'string'],
]);

const definitionOf = (type: unknown): Fields => (isFields(type) ? type : { type });
const isNamed = ({ type }: Fields): boolean => ['record', 'error', 'enum', 'fixed'].includes(type as string);
const shortName = (name: string): string => name.slice(name.lastIndexOf('.') + 1);

/** Returns the name that a type has as the branch of a union. */
function nameOf(json: Fields, scope: Scope): string {
  if (primitives.has(json.type) || json.type === 'array' || json.type === 'map') return json.type as string;
  const name = String(isNamed(json) ? json.name : json.type);
  const namespace = json.namespace === undefined ? scope.namespace : json.namespace;
  const full = name.includes('.') || !namespace ? name.replace(/^\./, '') : `${namespace}.${name}`;
  return isNamed(json) || scope.named.has(full) ? full : name;
}

function bind(type: unknown, scope: Scope, path: string): Binding {
  const json = definitionOf(type);
  if (Array.isArray(json.type)) return bindBranches(json.type.map(definitionOf), scope, path);
  const name = nameOf(json, scope);
  const define = (): Binding => {
    const ownName = isNamed(json) && !name.startsWith(avroNames.unnamed) ? name : undefined;
    const annotations = annotationsOf(json, json['connect.name'] ?? ownName, json['connect.doc']);
    const composite = bindComposite(json, name, scope, path);
    const binding = composite ? annotated(composite, annotations) : bindScalar(json, name, annotations, path);
    return withAvroDefault(binding, json['connect.default']);
  };
  if (name === avroNames.anything) return anything;
  return isNamed(json) || scope.named.has(name) ? bindOnce(scope.named, name, define) : define();
}

function withAvroDefault(binding: Binding, json: unknown): Binding {
  const isBytes = binding.schema.type === 'bytes' && typeof json === 'string';
  return withDefault(binding, isBytes ? Buffer.from(json, 'latin1') : json);
}

function bindComposite(json: Fields, name: string, scope: Scope, path: string): Binding | undefined {
  if (json.type === 'map') return bindMap(bind('string', scope, path), bind(json.values, scope, path), 'object', path);
  if (json.type === 'array') {
    const items = bind(json.items, scope, path);
    const [key, value] =
      (!Array.isArray(json.items) && scope.entries.get(nameOf(definitionOf(json.items), scope))) || [];
    return key && value ? bindMap(key, value, 'entries', path) : bindArray(items, path);
  }
  if (json.type !== 'record' && json.type !== 'error') return undefined;
  const inner = { ...scope, namespace: name.replace(/\.?\w+$/, '') };
  const members = (json.fields as Fields[]).map((field): Member => {
    const binding = bind(field.type, inner, pathOf(path, field.name as string));
    const fallback = Array.isArray(field.type) ? undefined : field.default;
    return { ...withAvroDefault(binding, fallback), name: field.name as string };
  });
  const isEntry = name === avroNames.mapEntry || json['connect.internal.type'] === 'MapEntry';
  if (isEntry && members.map((member) => member.name).join() === 'key,value') scope.entries.set(name, members);
  return bindStruct(members, path);
}

function bindScalar(json: Fields, name: string, annotations: Partial<Schema>, path: string): Binding {
  const { type: avro, logicalType, 'connect.type': narrow, precision = defaultPrecision } = json;
  const type = avro === 'enum' ? 'string' : avro === 'fixed' ? 'bytes' : primitives.get(avro);
  if (type === undefined) throw new DataError(`the Avro schema uses the type ${name} before it defines that type`);
  const isDecimal = type === 'bytes' && logicalType === 'decimal';
  const logical = isDecimal
    ? logicalSchemas.decimal(Number(json.scale ?? 0))
    : schemaOfAvro(logicalType, type, annotations.name);
  const symbols = avro === 'enum' && (json.symbols as string[]).map((one): [string, string] => [one, one]);
  const parameters = {
    ...annotations.parameters,
    ...logical?.parameters,
    ...(isDecimal && precision !== defaultPrecision && { [precisionParameter]: String(precision) }),
    ...(avro === 'fixed' && { [avroNames.fixedSize]: String(json.size) }),
    ...(symbols && enumParameters(avroNames.enum, name, symbols)),
  };
  const schema: Schema = {
    type: avro === 'int' && (narrow === 'int8' || narrow === 'int16') ? narrow : type,
    ...annotations,
    ...logical,
    ...(avro === 'null' && { optional: true }),
    ...(Object.keys(parameters).length > 0 && { parameters }),
  };
  const simple = bindSimple(schema, path);
  return avro === 'fixed' ? { ...simple, write: (value) => widened(simple.write(value) as Buffer, schema) } : simple;
}

function bindBranches(types: readonly Fields[], scope: Scope, path: string): Binding {
  const present = types.filter(({ type }) => type !== 'null');
  const optional = present.length < types.length || undefined;
  const branches = present.map((type): Member => {
    const [{ schema, read, write }, name] = [bind(type, scope, path), nameOf(type, scope)];
    const unwrap = (native: unknown): unknown => read((native as Fields)[name]);
    return { name, schema, read: unwrap, write: (value) => ({ [name]: write(value) }) };
  });
  if (branches.length === 1) return annotated(branches[0]!, { optional });
  const names = branches.map(({ name }) => name);
  const isFull = scope.options['enhanced.avro.schema.support'] || new Set(names.map(shortName)).size < names.length;
  const members = branches.map((branch) => ({ ...branch, name: isFull ? branch.name : shortName(branch.name) }));
  // The value may come from a converter with other settings, so all spellings of a branch are accepted.
  const spellings = [shortName, (name: string) => identifier(name, { 'scrub.invalid.names': true }), String];
  const fields = new Map(spellings.flatMap((spell) => names.map((name, at) => [spell(name), members[at]!.name])));
  const union = annotated(bindUnion(avroNames.union, members, path), { optional });
  return {
    schema: union.schema,
    read: (native) => union.read({ [fields.get(Object.keys(native as Fields)[0]!)!]: native }),
    write(value) {
      const given = Object.entries(fieldsAt(path, value));
      return union.write(Object.fromEntries(given.map(([name, part]) => [fields.get(name) ?? name, part])));
    },
  };
}
