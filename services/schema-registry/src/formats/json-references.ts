import type { Dependencies } from '../schema.ts';
import { type Draft, draftOf, metaSchemaAt } from './json-draft.ts';
import { isObject, type JsonObject, parseJson } from './json-text.ts';

/** A document, or a part of one that has an `$id`. */
export interface Resource {
  readonly base: string;
  readonly draft: Draft;
  /** The schemas with a `$dynamicAnchor`. A `$recursiveAnchor` has the empty name. */
  readonly dynamicAnchors: Map<string, JsonObject>;
}

const defaultBase = 'registry:/';
const withSchemasByName = /^(properties|patternProperties|definitions|\$defs|dependencies|dependentSchemas)$/;

/** Finds the targets of `$ref`. URLs are only names: a target is in the schema, a dependency or a meta-schema. */
export class References {
  readonly #byUrl = new Map<string, unknown>();
  readonly #byName = new Map<string, unknown>();
  readonly #resources = new Map<unknown, Resource>();

  constructor(root: unknown, dependencies: Dependencies) {
    const draft = draftOf(root);
    this.#declare(root, { base: defaultBase, draft, dynamicAnchors: new Map() });
    for (const [name, text] of dependencies) {
      const document = parseJson(text);
      const base = resolve(name, this.#resources.get(root)?.base ?? defaultBase);
      this.#byName.set(name, document).set(base, document);
      this.#declare(document, { base, draft: draftOf(document, draft), dynamicAnchors: new Map() });
    }
  }

  resourceOf(schema: JsonObject): Resource {
    return this.#resources.get(schema)!;
  }

  /** Throws if the target is unknown. */
  target(from: JsonObject, reference: string): unknown {
    const [address = '', fragment = ''] = resolve(reference, this.resourceOf(from).base).split('#');
    if (!this.#byUrl.has(address)) {
      this.#declare(metaSchemaAt(address), {
        base: address,
        draft: draftOf({ $schema: address }),
        dynamicAnchors: new Map(),
      });
    }
    const document =
      this.#byName.get(reference.split('#')[0]!) ?? this.#byUrl.get(address) ?? this.#byName.get(address);
    const resource = this.#resources.get(document) ?? this.resourceOf(from);
    const anchor = `${document ? resource.base : address}#${fragment}`;
    const target = (/^(\/|$)/.test(fragment) ? follow(document, fragment) : undefined) ?? this.#byUrl.get(anchor);
    if (target === undefined) {
      const fix = document ? '' : ': the registry fetches nothing, so register that schema and add a reference to it';
      throw new Error(`has the unknown target "${reference}"${fix}`);
    }
    // A pointer may lead into a value, where `declare` has not been.
    this.#declare(target, resource);
    return target;
  }

  #declare(schema: unknown, enclosing: Resource): void {
    if (!isObject(schema) || this.#resources.has(schema)) return;
    const id = schema.$id ?? schema.id;
    const url = typeof id === 'string' ? resolve(id, enclosing.base) : enclosing.base;
    const base = url.split('#')[0]!;
    const resource = base === enclosing.base ? enclosing : { ...enclosing, base, dynamicAnchors: new Map() };
    this.#resources.set(schema, resource);
    const anchors = [schema.$anchor, schema.$dynamicAnchor].filter((name) => typeof name === 'string');
    for (const name of [url, base, ...anchors.map((anchor) => `${base}#${anchor}`)]) {
      if (!this.#byUrl.has(name)) this.#byUrl.set(name, schema);
    }
    const dynamic = schema.$recursiveAnchor === true ? '' : schema.$dynamicAnchor;
    if (typeof dynamic === 'string') resource.dynamicAnchors.set(dynamic, schema);
    for (const [keyword, value] of Object.entries(schema)) {
      if (/^(const|enum|default|examples?)$/.test(keyword)) continue;
      const parts = withSchemasByName.test(keyword) && isObject(value) ? Object.values(value) : [value].flat();
      for (const part of parts) this.#declare(part, resource);
    }
  }
}

function resolve(reference: string, base: string): string {
  if (reference.startsWith('#')) return (base + reference).replace(/#\/?$/, '');
  return (URL.canParse(reference, base) ? new URL(reference, base).href : reference).replace(/#\/?$/, '');
}

function follow(document: unknown, pointer: string): unknown {
  let value = document;
  for (const token of pointer.split('/').slice(1)) {
    const key = decodeURIComponent(token).replaceAll('~1', '/').replaceAll('~0', '~');
    value = value && Object.hasOwn(value, key) ? (value as JsonObject)[key] : undefined;
  }
  return value;
}
