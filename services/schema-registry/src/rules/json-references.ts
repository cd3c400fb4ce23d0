import { type JsonSchema, parseJsonSchema, subschemasOf } from '../formats/json-draft.ts';
import { isObject, type JsonObject } from '../formats/json-text.ts';
import type { Dependencies } from '../schema.ts';

const defaultBase = 'registry:/';

/**
 * Returns the target of each schema with `$ref`. URLs are only names: a target must be in the schema itself or in one
 * of its dependencies, and is never fetched.
 */
export function resolveReferences(root: JsonSchema, dependencies: Dependencies): Map<JsonObject, JsonSchema> {
  const resources = new Map<string, JsonSchema>();
  const bases = new Map<JsonObject, string>();
  const declare = (schema: JsonSchema, enclosing: string): void => {
    if (!isObject(schema) || bases.has(schema)) return;
    const id = typeof schema.$id === 'string' ? resolve(schema.$id, enclosing) : enclosing;
    const base = id.split('#')[0]!;
    bases.set(schema, base);
    if (!resources.has(id)) resources.set(id, schema);
    const anchor = schema.$anchor ?? schema.$dynamicAnchor;
    if (anchor !== undefined) resources.set(`${base}#${anchor}`, schema);
    for (const part of subschemasOf(schema)) declare(part, base);
  };
  declare(root, defaultBase);
  const named = new Map<string, JsonSchema>();
  for (const [name, text] of dependencies) {
    const { root: document } = parseJsonSchema(text);
    const address = resolve(name, bases.get(root as JsonObject) ?? defaultBase);
    named.set(name, document).set(address, document);
    declare(document, address);
  }
  const targets = new Map<JsonObject, JsonSchema>();
  for (const [schema, base] of bases) {
    const reference = schema.$ref ?? schema.$dynamicRef ?? schema.$recursiveRef;
    if (typeof reference !== 'string') continue;
    const url = resolve(reference, base);
    const [address = '', fragment = ''] = url.split('#');
    const document = named.get(reference.split('#')[0]!) ?? resources.get(address) ?? named.get(address);
    const target = /^(\/|$)/.test(fragment) ? follow(document, fragment) : resources.get(url);
    if (!isObject(target) && typeof target !== 'boolean') {
      const fix = document ? '' : ': the registry fetches nothing, so register that schema and add a reference to it';
      throw new Error(`the target of "$ref": "${reference}" is unknown${fix}`);
    }
    // A pointer may lead below an unknown keyword, where `declare` has not been.
    declare(target, bases.get(document as JsonObject) ?? address);
    targets.set(schema, target);
  }
  return targets;
}

function resolve(reference: string, base: string): string {
  return (URL.canParse(reference, base) ? new URL(reference, base).href : reference).replace(/#\/?$/, '');
}

function follow(document: unknown, pointer: string): unknown {
  let value = document;
  for (const token of decodeURIComponent(pointer).split('/').slice(1)) {
    const key = token.replaceAll('~1', '/').replaceAll('~0', '~');
    value = value && Object.hasOwn(value, key) ? (value as JsonObject)[key] : undefined;
  }
  return value;
}
