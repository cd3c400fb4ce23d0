import { Ajv, type Options } from 'ajv';
import { Ajv2019 } from 'ajv/dist/2019.js';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { isObject, type JsonObject, parseJson } from './json-text.ts';

/** A JSON schema or a part of one. */
export type JsonSchema = boolean | JsonObject;

/** A parsed JSON schema. Drafts 4 and 6 are converted to draft 7, which is also the default. */
export interface JsonDocument {
  readonly draft: keyof typeof validators;
  readonly root: JsonSchema;
}

const validators = { '07': Ajv, '2019-09': Ajv2019, '2020-12': Ajv2020 };

export function parseJsonSchema(text: string): JsonDocument {
  const json = parseJson(text);
  if (typeof json === 'boolean') return { draft: '07', root: json };
  if (!isObject(json)) throw new Error('it must be an object or a boolean');
  // `$schema` only selects the draft, and is never fetched. `$async` would make ajv return promises.
  const { $schema, $async, ...root } = json;
  const draft = /2019-09|2020-12/.exec(String($schema))?.[0] ?? '07';
  eachSubschema(root, upgrade);
  return { draft: draft as JsonDocument['draft'], root };
}

/** Creates a validator that ignores unknown keywords, as the specification requires. */
export function createValidator(draft: JsonDocument['draft'], options: Options = {}): Ajv {
  return new validators[draft]({ strict: false, logger: false, ownProperties: true, ...options });
}

const withSchemas =
  /^(items|prefixItems|additional(Items|Properties)|unevaluated(Items|Properties)|contains|propertyNames|not|if|then|else|(all|any|one)Of)$/;
const withSchemasByName = /^(properties|patternProperties|definitions|\$defs|dependencies|dependentSchemas)$/;

/** Returns the schemas that the keywords of a schema contain. */
export function subschemasOf(schema: JsonObject): JsonObject[] {
  const parts = Object.entries(schema).flatMap(([keyword, value]) => {
    if (withSchemasByName.test(keyword)) return isObject(value) ? Object.values(value) : [];
    return withSchemas.test(keyword) ? value : [];
  });
  return parts.filter(isObject);
}

export function eachSubschema(schema: JsonObject, visit: (schema: JsonObject) => void): void {
  visit(schema);
  for (const part of subschemasOf(schema)) eachSubschema(part, visit);
}

/** Replaces the keywords of draft 4 that later drafts spell differently. */
function upgrade(schema: Record<string, unknown>): void {
  if (typeof schema.id === 'string') schema.$id ??= schema.id;
  delete schema.id;
  for (const [exclusive, bound] of [
    ['exclusiveMinimum', 'minimum'],
    ['exclusiveMaximum', 'maximum'],
  ] as const) {
    if (schema[exclusive] === true && bound in schema) schema[exclusive] = schema[bound];
    else if (typeof schema[exclusive] === 'boolean') delete schema[exclusive];
  }
}
