import { compilePattern } from '../formats/json-pattern.ts';
import type { JsonSchema } from '../formats/json-schema.ts';
import { isObject, type JsonObject, sortedKeys } from '../formats/json-text.ts';

/** The types of JSON Schema, made disjoint: here, `number` excludes the integers. */
export const kinds = ['object', 'array', 'string', 'number', 'integer', 'boolean', 'null'] as const;
export type Kind = (typeof kinds)[number];

export function permits({ type }: JsonObject, kind: Kind): boolean {
  return type === undefined || [type].flat().some((name) => name === kind || (name === 'number' && kind === 'integer'));
}

export function listOf<T = JsonSchema>(value: unknown): readonly T[] {
  return Array.isArray(value) ? value : [];
}

export function entriesOf<T = JsonSchema>(value: unknown): [string, T][] {
  return isObject(value) ? (Object.entries(value) as [string, T][]) : [];
}

const valueSets = new WeakMap<JsonObject, ReadonlySet<string>>();

/** Returns the JSON texts of the values to which `const` or `enum` restricts a schema. */
export function valuesOf(schema: JsonObject): ReadonlySet<string> | undefined {
  const values = 'const' in schema ? [schema.const] : schema.enum;
  if (Array.isArray(values) && !valueSets.has(schema)) {
    valueSets.set(schema, new Set(values.map((value) => JSON.stringify(sortedKeys(value)))));
  }
  return valueSets.get(schema);
}

/** Returns a schema that states the facts about one value, so that it can be compared with other keywords. */
export function describeValue(value: unknown): JsonObject & { readonly type: Kind } {
  if (typeof value === 'number') {
    const type = Number.isInteger(value) ? 'integer' : 'number';
    return { const: value, type, minimum: value, maximum: value, multipleOf: value };
  }
  if (typeof value === 'string') {
    const { length } = [...value];
    return { const: value, type: 'string', minLength: length, maxLength: length };
  }
  return { const: value, type: value === null ? 'null' : Array.isArray(value) ? 'array' : (typeof value as Kind) };
}

/** Whether a schema guarantees what a keyword with this value demands. A missing bound is NaN, so it fails. */
type Guarantee = (schema: JsonObject, demanded: never, kind: Kind) => boolean;

function sizeBounds(name: string): Record<string, Guarantee> {
  return {
    [`min${name}`]: (schema, limit) => Number(schema[`min${name}`] ?? 0) >= limit,
    [`max${name}`]: (schema, limit) => Number(schema[`max${name}`]) <= limit,
  };
}

const numeric: Readonly<Record<string, Guarantee>> = {
  minimum: (schema, limit) => Number(schema.minimum) >= limit || Number(schema.exclusiveMinimum) >= limit,
  maximum: (schema, limit) => Number(schema.maximum) <= limit || Number(schema.exclusiveMaximum) <= limit,
  exclusiveMinimum: (schema, limit) => Number(schema.minimum) > limit || Number(schema.exclusiveMinimum) >= limit,
  exclusiveMaximum: (schema, limit) => Number(schema.maximum) < limit || Number(schema.exclusiveMaximum) <= limit,
  multipleOf(schema, divisor, kind) {
    const step = Number(schema.multipleOf ?? (kind === 'integer' ? 1 : undefined));
    // Rounding makes 0.3 a multiple of 0.1.
    return Number.isInteger(Number((step / divisor).toPrecision(15)));
  },
};

/** The keywords without subschemas, by the kind of values that they restrict. */
export const guarantees: Readonly<Partial<Record<Kind, Readonly<Record<string, Guarantee>>>>> = {
  number: numeric,
  integer: numeric,
  string: {
    ...sizeBounds('Length'),
    pattern: (schema, pattern) =>
      schema.pattern === pattern || (typeof schema.const === 'string' && compilePattern(pattern).test(schema.const)),
  },
  array: {
    ...sizeBounds('Items'),
    uniqueItems: (schema, isUnique) => !isUnique || schema.uniqueItems === true,
    minContains: (schema, limit) => Number(schema.minContains ?? 1) >= limit,
    maxContains: (schema, limit) => Number(schema.maxContains) <= limit,
  },
  object: sizeBounds('Properties'),
};

/** Returns the schemas of `properties` and `patternProperties` that apply to a name. */
export function declarationsOf({ properties, patternProperties }: JsonObject, name: string): JsonSchema[] {
  const matching = entriesOf(patternProperties).flatMap(([pattern, part]) =>
    compilePattern(pattern).test(name) ? [part] : [],
  );
  return isObject(properties) && Object.hasOwn(properties, name)
    ? [properties[name] as JsonSchema, ...matching]
    : matching;
}

export function tupleOf(schema: JsonObject): readonly JsonSchema[] {
  return listOf(schema.prefixItems ?? schema.items);
}

/** Returns the schema of the item at an index. */
export function itemOf(schema: JsonObject, index: number): JsonSchema {
  const rest = Array.isArray(schema.items) ? schema.additionalItems : schema.items;
  return (tupleOf(schema)[index] ?? rest ?? schema.unevaluatedItems ?? true) as JsonSchema;
}

/** Returns what an object must satisfy if it has a property, as schemas, by the name of that property. */
export function dependentsOf(schema: JsonObject): [string, JsonSchema][] {
  return [schema.dependencies, schema.dependentRequired, schema.dependentSchemas]
    .flatMap((dependents) => entriesOf(dependents))
    .map(([name, demand]) => [name, Array.isArray(demand) ? { required: demand } : demand]);
}
