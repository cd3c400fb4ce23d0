import type { Dependencies } from '../schema.ts';
import { avroIdentity } from './avro-printer.ts';
import {
  type AvroField,
  type AvroNamed,
  type AvroSchema,
  type AvroType,
  type Primitive,
  primitives,
  splitName,
} from './avro-schema.ts';
import {
  isObject,
  JsonNumber,
  type JsonObject,
  parseExactJson,
  printJson,
  schemaText,
  withoutComments,
} from './json-text.ts';

/**
 * Parses a schema as Java's library does. The spelling of names and the defaults are not checked here, because
 * registries have stored schemas in which they are invalid, and the records of those schemas can be read.
 */
export function parseAvro(text: string, dependencies: Dependencies): AvroSchema {
  const parser = new Parser();
  for (const dependency of new Set(dependencies.values())) parser.parse(dependency);
  const imported = [...parser.named.keys()];
  const root = parser.parse(text);
  parser.finish();
  return { root, declared: [...parser.named.values()].slice(imported.length), imported, dotted: parser.dotted };
}

class Parser {
  readonly named = new Map<string, AvroNamed>();
  readonly dotted = new Set<string>();
  /** The types that have been used before their definition, which completes these objects. */
  readonly #awaited = new Map<string, AvroNamed>();
  readonly #repeated: AvroNamed[] = [];

  parse(text: string): AvroType {
    return this.#type(parseExactJson(withoutComments(schemaText(text))), '');
  }

  finish(): void {
    const [missing] = this.#awaited.keys();
    if (missing !== undefined) throw new Error(`undefined type name: ${missing}; define it, or add a reference to it`);
    for (const type of this.#repeated) {
      const [first, second] = [this.named.get(type.name)!, type].map((one) => avroIdentity(one, 'definition'));
      if (first !== second) throw new Error(`the type ${type.name} has two different definitions`);
    }
  }

  #type(schema: unknown, namespace: string): AvroType {
    if (typeof schema === 'string') return this.#reference(schema, namespace, {});
    if (Array.isArray(schema)) {
      const branches = schema.map((branch) => this.#type(branch, namespace));
      if (schema.some(Array.isArray)) throw new Error('a union cannot be a branch of a union');
      checkDistinct(
        branches.map(({ name }) => name),
        'a union has the branch',
      );
      return { kind: 'union', name: 'union', json: {}, branches };
    }
    if (!isObject(schema))
      throw new Error(`${printJson(schema)} is not a type: write a name in quotes, an object or a union`);
    const kind = required(schema, 'type', isString, 'a string');
    if (kind === 'array' || kind === 'map') {
      const element = required(schema, kind === 'array' ? 'items' : 'values', isPresent, 'a type');
      return { kind, name: kind, json: schema, element: this.#type(element, namespace) };
    }
    return /^(record|error|enum|fixed)$/.test(kind)
      ? this.#define(schema, namespace)
      : this.#reference(kind, namespace, schema);
  }

  #reference(written: string, namespace: string, json: JsonObject): AvroType {
    if (primitives.includes(written)) return { kind: written as Primitive, name: written, json };
    const name = qualify(written, namespace);
    if (written.startsWith('.')) this.dotted.add(name);
    const known = this.named.get(name) ?? this.named.get(written) ?? this.#awaited.get(name);
    return known ?? this.#awaited.set(name, { name } as AvroNamed).get(name)!;
  }

  #define(json: JsonObject, enclosing: string): AvroNamed {
    const name = qualify(
      required(json, 'name', isString, 'a string'),
      isString(json.namespace) ? json.namespace : enclosing,
    );
    if (primitives.includes(name)) throw new Error(`a type cannot have the name ${name}`);
    const [namespace] = splitName(name);
    const type = this.#awaited.get(name) ?? ({ name } as AvroNamed);
    this.#awaited.delete(name);
    if (this.named.has(name)) this.#repeated.push(type);
    else this.named.set(name, type);
    const aliases = aliasesOf(json).map((alias) => qualify(alias, namespace));
    Object.assign(type, { json, aliases }, this.#contents(json, name));
    return this.named.get(name)!;
  }

  #contents(json: JsonObject, name: string): Partial<AvroNamed> {
    if (json.type === 'fixed')
      return { kind: 'fixed', size: Number(required(json, 'size', isSize, 'a number of bytes').text) };
    if (json.type === 'enum') {
      const symbols = required(json, 'symbols', isListOf(isString), 'a list of strings');
      checkDistinct(symbols, `${name} has the symbol`);
      const fallback = isString(json.default) ? json.default : undefined;
      if (fallback !== undefined && !symbols.includes(fallback))
        throw new Error(`the default of ${name} is not one of its symbols`);
      return { kind: 'enum', symbols, default: fallback };
    }
    const [namespace] = splitName(name);
    const fields = required(json, 'fields', isListOf(isObject), 'a list of objects').map((field) =>
      this.#field(field, namespace),
    );
    checkDistinct(
      fields.map((field) => field.name),
      `${name} has the field`,
    );
    return { kind: 'record', fields };
  }

  #field(written: JsonObject, namespace: string): AvroField {
    const name = required(written, 'name', isString, 'a string');
    if (name === '__proto__') throw new Error('the name __proto__ is not supported');
    const type = this.#type(required(written, 'type', isPresent, 'a type'), namespace);
    const order =
      'order' in written
        ? required(written, 'order', isOrder, 'ascending, descending or ignore').toLowerCase()
        : undefined;
    const isQuoted = (type.kind === 'float' || type.kind === 'double') && isString(written.default);
    const fallback = isQuoted ? unquoted(written.default as string) : written.default;
    const json = { ...written, default: fallback, order: order === 'ascending' ? undefined : order };
    return { name, type, json, aliases: aliasesOf(written) };
  }
}

/** Java reads a string as the default of a floating-point field, and prints it as a number if it is finite. */
function unquoted(text: string): unknown {
  const [, digits] = /^([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?|[+-]?Infinity)[fFdD]?$/.exec(text.trim()) ?? [];
  const number = Number(digits);
  if (!Number.isFinite(number)) return digits === undefined ? text : String(number);
  return new JsonNumber(Object.is(number, -0) ? '-0.0' : String(number).replace(/^-?\d+$/, '$&.0'));
}

function qualify(name: string, namespace: string): string {
  return (name.includes('.') ? name : `${namespace}.${name}`).replace(/^\.+/, '');
}

function aliasesOf({ aliases }: JsonObject): string[] {
  return Array.isArray(aliases) ? aliases.filter(isString) : [];
}

type Test<T> = (value: unknown) => value is T;

const isString = (value: unknown): value is string => typeof value === 'string';
const isPresent = (value: unknown): value is unknown => value !== undefined;
const isOrder = (value: unknown): value is string => isString(value) && /^(ascending|descending|ignore)$/i.test(value);
const isSize = (value: unknown): value is JsonNumber =>
  value instanceof JsonNumber && Number(value.text) === (Number(value.text) & 0x7fffffff);

function isListOf<T>(isItem: Test<T>): Test<T[]> {
  return (value): value is T[] => Array.isArray(value) && value.every(isItem);
}

function required<T>(json: JsonObject, key: string, isValid: Test<T>, expected: string): T {
  const value = json[key];
  if (isValid(value)) return value;
  throw new Error(`"${key}" must be ${expected} in ${printJson(json).slice(0, 200)}`);
}

function checkDistinct(names: readonly string[], subject: string): void {
  const seen = new Set<string>();
  const repeated = names.find((name) => seen.size === seen.add(name).size);
  if (repeated !== undefined) throw new Error(`${subject} ${repeated} twice`);
}
