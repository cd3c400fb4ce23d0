import type { JsonFormat } from '@naru/schema-registry/codecs';
import { type Fields, getField, isFields } from '../../data/values.ts';
import { schemaPartsMax } from '../registry/binding.ts';

/** The JSON schema has no counterpart in Connect: it is recursive, conditional, too large, or leaves a type open. */
export class Indescribable extends Error {}

/** With these keywords, the properties or items of a value depend on the value. */
const dynamicKeywords = ['patternProperties', 'prefixItems', 'if', 'dependentSchemas', '$dynamicRef', '$recursiveRef'];
/** A recursive schema ends at this depth. */
const depthMax = 100;

interface Documents {
  readonly dependencies: JsonFormat['dependencies'];
  budget: number;
}

export function rootNode({ json, dependencies }: JsonFormat): Node {
  return new Node({}, json, { dependencies, budget: schemaPartsMax }, 0).child(json);
}

/** A part of a JSON schema whose `$ref` is resolved. References lead only to registered documents. */
export class Node {
  readonly json: Fields;
  readonly #document: unknown;
  readonly #all: Documents;
  readonly #depth: number;

  constructor(json: Fields, document: unknown, all: Documents, depth: number) {
    this.json = json;
    this.#document = document;
    this.#all = all;
    this.#depth = depth;
  }

  /** Returns the node of a schema within this one. */
  child(json: unknown, document = this.#document): Node {
    const isWithinLimits = this.#all.budget-- > 0 && this.#depth < depthMax;
    if (!isWithinLimits || !isFields(json) || dynamicKeywords.some((key) => key in json)) throw new Indescribable();
    const { $ref, ...own } = json;
    const node = new Node(own, document, this.#all, this.#depth + 1);
    if (typeof $ref !== 'string') return node;
    const [name, pointer = ''] = $ref.split('#');
    const root = name ? this.#all.dependencies.get(name) : document;
    const [anchor, ...steps] = pointer.split('/').map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
    const target = steps.reduce((part, step) => (isFields(part) ? getField(part, step) : null), root);
    if (anchor || !isFields(target) || 'properties' in own) throw new Indescribable();
    return node.child({ ...target, ...own }, root);
  }

  /** Returns the alternatives of `oneOf`, `anyOf` or a list of types. */
  branches(): Node[] | undefined {
    const { type, oneOf, anyOf, allOf, properties } = this.json;
    if (Array.isArray(type)) return type.map((one) => this.child({ ...this.json, type: one }));
    const isAlias = Array.isArray(allOf) && allOf.length === 1 && properties === undefined;
    const branches = oneOf ?? anyOf ?? (isAlias ? allOf : undefined);
    if (!Array.isArray(branches)) return undefined;
    if (properties !== undefined || (allOf !== undefined && branches !== allOf)) throw new Indescribable();
    return branches.map((branch) => this.child(branch));
  }

  properties(): Map<string, Node> {
    const entriesOf = (node: Node): [string, Node][] =>
      Object.entries(node.json.properties ?? {}).map(([name, json]) => [name, node.child(json)]);
    return new Map(this.#withParts().flatMap(entriesOf));
  }

  required(): Set<unknown> {
    return new Set(this.#withParts().flatMap(({ json }) => json.required));
  }

  /** Returns this node and those that `allOf` combines with it. */
  #withParts(): Node[] {
    const parts = Array.isArray(this.json.allOf) ? this.json.allOf.map((part) => this.child(part)) : [];
    if (parts.some(({ json }) => json.oneOf ?? json.anyOf)) throw new Indescribable();
    return [...parts.flatMap((part) => part.#withParts()), this];
  }
}
