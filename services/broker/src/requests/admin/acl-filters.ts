import type { broker } from '@naru/rpc';
import { binarySearch } from '@naru/runtime';
import {
  type AclEntry,
  patternKey,
  type ResourceAcls,
  type ResourcePattern,
  resourceTypes,
} from '../../metadata/acl.ts';
import { SharedMap } from '../../metadata/shared-map.ts';

/** A tree with a level for each field of a filter. The key `undefined` stands for a field that matches everything. */
export interface FilterNode {
  children: Map<string | undefined, FilterNode> | undefined;
  /** The keys of `children` in order, once a prefix has been searched. */
  sortedNames: string[] | undefined;
  /** The number of filters that end here, which are all equal. */
  count: number;
}

const newNode = (): FilterNode => ({ children: undefined, sortedNames: undefined, count: 0 });

/** The filters of a request, indexed so that the cost of matching an ACL does not grow with their number. */
export class AclFilters {
  readonly #exact = newNode();
  /** The filters with the pattern type `match`, which select all patterns that apply to a name. */
  readonly #applying = newNode();
  /** Undefined as soon as one filter can match patterns of several names. */
  #keys: Set<string> | undefined = new Set();

  /** Returns the node that `matching` reports for this filter. All filters must be added before the first match. */
  add(filter: broker.AclFilter): FilterNode {
    const { resourceType, resourceName: name, patternType, principal, host, operation, permission } = filter;
    const isExact = patternType !== 'match';
    let node = isExact ? this.#exact : this.#applying;
    for (const key of [resourceType, isExact ? patternType : undefined, permission, operation, host, principal, name]) {
      const child = node.children?.get(key) ?? newNode();
      node.children = (node.children ?? new Map()).set(key, child);
      node = child;
    }
    node.count++;
    if (name === undefined || !isExact) this.#keys = undefined;
    for (const type of resourceType === undefined ? resourceTypes : [resourceType]) {
      for (const each of patternType === undefined ? ['literal', 'prefixed'] : [patternType])
        this.#keys?.add(patternKey({ type, patternType: each, name } as ResourcePattern));
    }
    return node;
  }

  /** The keys of the patterns that may have matching ACLs. */
  keysIn(acls: SharedMap<ResourceAcls>): Iterable<string> {
    return this.#keys === undefined ? acls.keys() : SharedMap.byShard(this.#keys);
  }

  matches(pattern: ResourcePattern, entry: AclEntry): boolean {
    return !this.matching(pattern, entry).next().done;
  }

  *matching({ type, patternType, name }: ResourcePattern, entry: AclEntry): Generator<FilterNode> {
    const values = [type, patternType, entry.permission, entry.operation, entry.host, entry.principal, name];
    yield* descend(this.#exact, values);
    if (patternType === 'literal' && name !== '*') return yield* descend(this.#applying, values);
    for (const node of descend(this.#applying, values.slice(0, -1)))
      yield* beginningWith(node, patternType === 'prefixed' ? name : '');
  }
}

function descend(
  node: FilterNode | undefined,
  values: readonly string[],
  at = 0,
  found: FilterNode[] = [],
): FilterNode[] {
  if (node === undefined) return found;
  if (at === values.length) found.push(node);
  else {
    descend(node.children?.get(values[at]), values, at + 1, found);
    descend(node.children?.get(undefined), values, at + 1, found);
  }
  return found;
}

/** The filters that have no name, or a name that begins with `prefix`. */
function* beginningWith(node: FilterNode, prefix: string): Iterable<FilterNode> {
  const nameless = node.children?.get(undefined);
  if (nameless !== undefined) yield nameless;
  node.sortedNames ??= [...(node.children?.keys() ?? [])].filter((name) => name !== undefined).sort();
  const names = node.sortedNames;
  const first = binarySearch(names.length, (index) => (names[index] as string) >= prefix);
  for (let at = first; names[at]?.startsWith(prefix); at++) yield node.children?.get(names[at]) as FilterNode;
}
