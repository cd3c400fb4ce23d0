import type { JsonFormat } from '@naru/schema-registry/codecs';
import { DataError } from '../../api/errors.ts';
import type { LossHandler } from '../../data/loss.ts';
import { pathOf } from '../../data/physical.ts';
import { logicalTypes, type Schema, type SchemaType } from '../../data/schema.ts';
import { type Fields, getField, isFields, placeOf } from '../../data/values.ts';
import { checkDeclared, simpleReader } from '../json/payload.ts';
import { annotationsOf, enumParameters, withDefault } from '../registry/annotations.ts';
import {
  annotated,
  type Binding,
  bindArray,
  bindMap,
  bindSimple,
  bindStruct,
  bindUnion,
  indescribable,
  type Member,
} from '../registry/binding.ts';
import { Indescribable, type Node, rootNode } from './node.ts';
import { type JsonSchemaOptions, jsonNames } from './schema.ts';

type Options = JsonSchemaOptions & { readonly onLoss: LossHandler };

/** If Connect cannot describe a part of the schema, the JSON passes unchanged and has no schema. */
export function bindJsonSchema(format: JsonFormat, options: Options): Binding {
  try {
    return bind(rootNode(format), options, '');
  } catch (error) {
    if (!(error instanceof Indescribable)) throw error;
    return { schema: { ...indescribable, optional: true }, read: (json) => json, write: (value) => value };
  }
}

function bind(node: Node, options: Options, path: string): Binding {
  const { json } = node;
  const branches = node.branches();
  if (branches !== undefined) return withDefault(bindBranches(branches, options, path), json.default);
  const annotations = annotationsOf(json, json.title, json.description);
  const composite = bindComposite(node, options, path);
  return withDefault(composite ? annotated(composite, annotations) : bindScalar(json, annotations, path), json.default);
}

function bindComposite(node: Node, options: Options, path: string): Binding | undefined {
  const { type, items, additionalProperties, 'connect.type': hint } = node.json;
  const inner = (part: Node | undefined): Binding => bind(part ?? node.child(undefined), options, path);
  if (type === 'array') {
    if (hint !== 'map') return bindArray(inner(node.child(items)), path);
    const entry = node.child(items).properties();
    return bindMap(inner(entry.get('key')), inner(entry.get('value')), 'entries', path);
  }
  const properties = [...node.properties()];
  if (properties.length === 0 && additionalProperties !== false) {
    if (type !== 'object') return undefined;
    return bindMap(bindSimple({ type: 'string' }, path), inner(node.child(additionalProperties)), 'object', path);
  }
  // A struct would lose the properties that the schema expressly allows.
  if (additionalProperties) throw new Indescribable();
  const required = node.required();
  const absentIfNull = new Set<string>();
  const indexOf = ([, { json }]: [string, Node]): number => Number(json['connect.index'] ?? properties.length);
  const members = properties
    .sort((a, b) => indexOf(a) - indexOf(b))
    .map(([name, property]): Member => {
      const binding = bind(property, options, pathOf(path, name));
      // Converters never write `required`.
      const isImplied = 'connect.index' in property.json && !options['use.optional.for.nonrequired'];
      if (isImplied || required.has(name) || binding.schema.optional) return { ...binding, name };
      absentIfNull.add(name);
      return { ...annotated(binding, { optional: true }), name };
    });
  const struct = bindStruct(members, path);
  const write = (value: unknown): Fields => {
    const json = struct.write(value) as Fields;
    for (const name of absentIfNull) if (getField(json, name) === null) delete json[name];
    return json;
  };
  const read = (json: unknown): Fields => {
    const value = struct.read(json) as Fields;
    checkDeclared(json as Fields, value, path, options.onLoss);
    return value;
  };
  return { ...struct, read, write };
}

/** The types by the keywords `type` and `connect.type`. */
const scalars = new Map<string, SchemaType>([
  ...(['int8', 'int16', 'int32', 'int64'] as const).map((type) => [`integer ${type}`, type] as const),
  ['integer', 'int64'],
  ['number', 'double'],
  ['number float32', 'float'],
  ['number bytes', 'bytes'],
  ['string bytes', 'bytes'],
  ['string', 'string'],
  ['boolean', 'boolean'],
]);

function bindScalar(json: Fields, annotations: Partial<Schema>, path: string): Binding {
  const choices = 'const' in json ? [json.const] : json.enum;
  if (Array.isArray(choices) && choices.every((one) => typeof one === 'string' || one === null)) {
    return annotated(bindEnum(choices, path), annotations);
  }
  const type = scalars.get(`${json.type} ${json['connect.type']}`) ?? scalars.get(json.type as string);
  if (type === undefined) throw new Indescribable();
  const schema: Schema = { type, ...annotations };
  const simple = bindSimple(schema, path);
  const isNumeric = schema.name === logicalTypes.decimal && json.type === 'number';
  const write = isNumeric ? (value: unknown) => simple.read(simple.write(value)) : simple.write;
  return { schema, read: simpleReader(schema, path), write };
}

function bindEnum(choices: readonly (string | null)[], path: string): Binding {
  const allowed = new Set<unknown>(choices);
  const check = (value: unknown): unknown => {
    if (allowed.has(value)) return value;
    throw new DataError(`${placeOf(path)} is not one of the values that the schema lists`);
  };
  const symbols = choices.flatMap((one): [string, string][] => (one === null ? [] : [[one, one]]));
  const parameters = enumParameters(jsonNames.enum, '', symbols);
  return {
    schema: { type: 'string', parameters, ...(allowed.has(null) && { optional: true }) },
    read: check,
    write: check,
  };
}

function bindBranches(nodes: readonly Node[], options: Options, path: string): Binding {
  const present = nodes.filter(({ json }) => json.type !== 'null').map((node) => bind(node, options, path));
  const optional = present.length < nodes.length || present.some(({ schema }) => schema.optional) || undefined;
  if (present.length === 1) return annotated(present[0]!, { optional });
  const members = present.map((branch, at) => ({ ...branch, name: `${jsonNames.union}.field.${at}` }));
  const union = annotated(bindUnion(jsonNames.union, members, path), { optional });
  // JSON does not name its branch. Of the branches that accept it, the one that keeps the most properties is chosen.
  const read = (json: unknown): unknown => {
    const kept = ({ schema }: Member): number =>
      isFields(json) ? (schema.fields?.filter(({ name }) => Object.hasOwn(json, name)) ?? Object.keys(json)).length : 0;
    for (const { name } of members.toSorted((a, b) => kept(b) - kept(a))) {
      try {
        return union.read({ [name]: json });
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
      }
    }
    throw new DataError(`${placeOf(path)} matches none of the alternatives of its schema`);
  };
  const isUnion = (value: unknown): boolean => isFields(value) && members.some(({ name }) => name in value);
  return { schema: union.schema, read, write: (value) => union.write(isUnion(value) ? value : read(value)) };
}
