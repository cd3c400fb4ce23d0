import type { Dependencies } from '../schema.ts';
import { type Draft, draftOf } from './json-draft.ts';
import { checkPattern } from './json-pattern.ts';
import { References } from './json-references.ts';
import { isObject, type JsonObject, mapValues, parseJson } from './json-text.ts';

/** A JSON schema or a part of one. */
export type JsonSchema = boolean | JsonObject;

/**
 * A schema that is reduced to the keywords that apply to values. The validator and the compatibility check both work on
 * this form, so they agree on what a schema means.
 */
export interface JsonDocument {
  readonly draft: Draft;
  /** The root, followed by the targets of references. Each `$ref` is `#/definitions/INDEX`. */
  readonly definitions: readonly JsonSchema[];
  /** The target of each schema with `$ref`. */
  readonly targets: ReadonlyMap<JsonObject, JsonSchema>;
  /** Why the schema is invalid. The faulty keywords are omitted, so that a correction can be compared with it. */
  readonly problem: string | undefined;
}

export function parseJsonSchema(text: string, dependencies: Dependencies): JsonDocument {
  const root = parseJson(text);
  if (!isSchema(root)) throw new Error('it must be an object or a boolean');
  return new Linker(root, dependencies).link();
}

const isSchema = (value: unknown): value is JsonSchema => typeof value === 'boolean' || isObject(value);
const isNames = (value: unknown): boolean => Array.isArray(value) && value.every((name) => typeof name === 'string');
const typeNames: readonly unknown[] = ['array', 'boolean', 'integer', 'null', 'number', 'object', 'string'];

/** Checks the value of a keyword and returns its reduced form. `reduce` does that for a subschema. */
type Keyword = (value: unknown, reduce: (schema: unknown, step?: string | number) => JsonSchema) => unknown;

function must(expected: string): never {
  throw new Error(`must be ${expected}`);
}

const one: Keyword = (value, reduce) => reduce(value);
const list: Keyword = (value, reduce) => (Array.isArray(value) ? value.map(reduce) : must('an array'));
const objectOf = (value: unknown): JsonObject => (isObject(value) ? value : must('an object'));
const textOf = (value: unknown): string => (typeof value === 'string' ? value : must('a string'));
const namesOf = (value: unknown): unknown =>
  isNames(value) ? [...new Set(value as string[])] : must('an array of strings');
const numberOf = (value: unknown): number => (typeof value === 'number' ? value : must('a number'));

const keywords = new Map(
  Object.entries<Keyword>({
    'not if then else contains propertyNames': one,
    'additionalItems additionalProperties unevaluatedItems unevaluatedProperties': one,
    'allOf anyOf oneOf prefixItems': list,
    items: (value, reduce) => (Array.isArray(value) ? list : one)(value, reduce),
    'properties dependentSchemas': (value, reduce) => mapValues(objectOf(value), reduce),
    patternProperties: (value, reduce) => mapValues(objectOf(value), (part, key) => reduce(part, checkPattern(key))),
    dependencies: (value, reduce) =>
      mapValues(objectOf(value), (part, key) => (isNames(part) ? part : reduce(part, key))),
    dependentRequired: (value) => mapValues(objectOf(value), namesOf),
    required: namesOf,
    'minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength': numberOf,
    'minItems maxItems minContains maxContains minProperties maxProperties': numberOf,
    multipleOf: (value) => (Number.isFinite(value) && value !== 0 ? value : must('a number other than 0')),
    type: (value) =>
      [value].flat().every((name) => typeNames.includes(name)) ? value : must(`one of ${typeNames.join(', ')}`),
    enum: (value) => (Array.isArray(value) ? value : must('an array')),
    uniqueItems: (value) => (typeof value === 'boolean' ? value : must('a boolean')),
    pattern: (value) => checkPattern(textOf(value)),
    format: textOf,
    'const default': (value) => value,
  }).flatMap(([names, keyword]) => names.split(' ').map((name) => [name, keyword] as const)),
);

/** Draft 7 does not know these keywords, so any value is valid there. */
const laterKeyword = /^(unevaluated|prefixItems|dependent[RS]|m..Contains|\$dynamicRef|\$recursiveRef)/;

/** The outermost schema for each dynamic anchor on the way from the root. */
type Scope = ReadonlyMap<string, JsonObject>;

/** Dynamic anchors can multiply the targets exponentially. */
const scopesMax = 100;

class Linker {
  readonly #references: References;
  readonly #draft: Draft;
  /** Only what the root reaches is examined, as in Java. */
  readonly #reached: { readonly schema: JsonSchema; readonly scope: Scope; readonly path: string }[] = [];
  readonly #indexes = new Map<JsonSchema, number[]>();
  readonly #referrers = new Map<JsonObject, number>();
  #problem: string | undefined;

  constructor(root: JsonSchema, dependencies: Dependencies) {
    this.#references = new References(root, dependencies);
    this.#draft = draftOf(root);
    this.#reach(root, new Map(), '#');
  }

  link(): JsonDocument {
    const definitions: JsonSchema[] = [];
    // The iteration also reaches the targets that it adds.
    for (const { schema, scope, path } of this.#reached) definitions.push(this.#reduce(schema, scope, path));
    const targets = new Map([...this.#referrers].map(([schema, index]) => [schema, definitions[index]!]));
    const starts = new Map<JsonSchema | undefined, JsonSchema>();
    for (const start of targets.keys()) {
      let at: JsonSchema | undefined = start;
      for (; isObject(at) && !starts.has(at); at = targets.get(at)) starts.set(at, start);
      if (starts.get(at) === start) this.#problem ??= 'a "$ref" leads only to itself';
    }
    return { draft: this.#draft, definitions, targets, problem: this.#problem };
  }

  #reach(schema: JsonSchema, scope: Scope, path: string): number {
    const isSame = (other: Scope): boolean =>
      other.size === scope.size && [...other].every(([name, anchor]) => scope.get(name) === anchor);
    const indexes = this.#indexes.get(schema) ?? [];
    const known = indexes.find((index) => isSame(this.#reached[index]!.scope));
    if (known !== undefined) return known;
    if (indexes.length === scopesMax) throw new Error(`is reached with more than ${scopesMax} sets of dynamic anchors`);
    this.#indexes.set(schema, [...indexes, this.#reached.length]);
    return this.#reached.push({ schema, scope, path }) - 1;
  }

  #reduce(schema: unknown, outer: Scope, path: string): JsonSchema {
    if (!isObject(schema)) {
      return typeof schema === 'boolean' ? schema : must('made of schemas, which are objects or booleans');
    }
    const { draft, dynamicAnchors } = this.#references.resourceOf(schema);
    const scope = dynamicAnchors.size === 0 ? outer : new Map([...dynamicAnchors, ...outer]);
    // Up to draft 7, the keywords beside a reference are ignored.
    const own =
      draft === '07' && '$ref' in schema
        ? { $ref: schema.$ref, default: schema.default }
        : upgraded(schema, this.#draft);
    const result: Record<string, unknown> = {};
    const links: JsonObject[] = [];
    for (const [name, value] of Object.entries(own)) {
      const reduce = (part: unknown, step?: string | number): JsonSchema =>
        this.#reduce(part, scope, `${path}/${name}${step === undefined ? '' : `/${step}`}`);
      try {
        if (/^\$(ref|dynamicRef|recursiveRef)$/.test(name))
          links.push(this.#refer(schema, name, scope, links.length > 0 ? {} : result));
        else if (keywords.has(name) && value !== undefined) result[name] = keywords.get(name)!(value, reduce);
        else if (isExtension(own, name) || isLogical(own, name)) result[name] = value;
      } catch (error) {
        if (draft !== '07' || !laterKeyword.test(name)) this.#problem ??= `${path}/${name} ${(error as Error).message}`;
      }
    }
    if (links.length > 1) result.allOf = [result.allOf ?? [], links.slice(1)].flat();
    const hasNoChoice = [result.enum, result.type, result.anyOf, result.oneOf].some(
      (choices) => Array.isArray(choices) && choices.length === 0,
    );
    return hasNoChoice ? false : result;
  }

  #refer(schema: JsonObject, keyword: string, scope: Scope, referrer: Record<string, unknown>): JsonObject {
    const reference = textOf(schema[keyword]);
    const target = this.#references.target(schema, reference);
    if (!isSchema(target)) must('the address of a schema');
    const anchor = reference.split('#')[1] ?? '';
    const isDynamic =
      keyword !== '$ref' && isObject(target) && this.#references.resourceOf(target).dynamicAnchors.has(anchor);
    const index = this.#reach((isDynamic && scope.get(anchor)) || target, scope, reference);
    this.#referrers.set(referrer, index);
    return Object.assign(referrer, { $ref: `#/definitions/${index}` });
  }
}

/** Whether the keyword describes a logical type of Connect, which decides what a value means. */
function isLogical({ title }: JsonObject, name: string): boolean {
  return (name === 'title' || name === 'connect.parameters') && typeof title === 'string';
}

/** Whether the keyword is one of ajv's extensions, in a place where ajv can apply it. */
function isExtension(schema: JsonObject, name: string): boolean {
  if (name === 'nullable') return schema.nullable === true && 'type' in schema;
  const isTime = ['date', 'time', 'date-time', 'iso-time', 'iso-date-time'].includes(schema.format as string);
  return isTime && /^format(Exclusive)?M(in|ax)imum$/.test(name) && typeof schema[name] === 'string';
}

/** Replaces the keywords of earlier drafts that `draft` spells differently. */
function upgraded(schema: JsonObject, draft: Draft): JsonObject {
  const { exclusiveMinimum: above, exclusiveMaximum: below, items } = schema;
  return {
    ...schema,
    ...(typeof above === 'boolean' && { exclusiveMinimum: above ? schema.minimum : undefined }),
    ...(typeof below === 'boolean' && { exclusiveMaximum: below ? schema.maximum : undefined }),
    ...(draft === '2020-12' && Array.isArray(items) && { prefixItems: items, items: schema.additionalItems }),
  };
}
