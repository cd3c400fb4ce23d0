// The children of a node receive the same key and value. This file finds those that need a copy.
import { mayShareBytes } from '@naru/client/internal';
import type { TopologyNode } from './node.ts';

/** The names of children. Both sets are empty if the node has only one child. */
export interface Fork {
  /** Those through which a record reaches a function of the application, which may change it. */
  readonly changing: ReadonlySet<string>;
  /** Those that need a copy when a record is forwarded to all children, in their order. */
  readonly copied: ReadonlySet<string>;
}

const passive = new WeakSet<object>();

/** Marks a processor that calls no function of the application. */
export function withoutFunction<Supplier extends object>(supplier: Supplier): Supplier {
  passive.add(supplier);
  return supplier;
}

export function forkOf(nodes: readonly TopologyNode[], parent: string): Fork {
  const childrenOf = (name: string): TopologyNode[] =>
    nodes.filter(({ parents }) => (parents as readonly string[]).includes(name));
  /** Tests the first nodes on each path that do more than forward the record. */
  const reaches = (node: TopologyNode, test: (end: TopologyNode) => boolean): boolean =>
    node.kind === 'processor' && passive.has(node.supplier)
      ? childrenOf(node.name).some((child) => reaches(child, test))
      : test(node);
  const runsAhead = (node: TopologyNode): boolean =>
    node.kind === 'processor' && ((node.concurrency ?? 1) > 1 || childrenOf(node.name).some(runsAhead));
  const children = childrenOf(parent);
  const last = children.length > 1 ? children.at(-1) : undefined;
  if (last === undefined) return { changing: new Set(), copied: new Set() };
  const changing = children.filter((child) => reaches(child, runsFunction));
  // The last child may have the original, unless it can run before a sink has serialized that object.
  const isReadLater = children.some(
    (child) => !changing.includes(child) && (runsAhead(last) || reaches(child, maySerializeLater)),
  );
  const copied = changing.filter((child) => child !== last || isReadLater);
  return { changing: new Set(changing.map(({ name }) => name)), copied: new Set(copied.map(({ name }) => name)) };
}

function runsFunction(node: TopologyNode): boolean {
  return node.kind !== 'sink' || typeof node.topic === 'function' || node.partitioner !== undefined;
}

/** A serializer that is not built in may read its argument after an `await`. */
function maySerializeLater(node: TopologyNode): boolean {
  return node.kind === 'sink' && (mayShareBytes(node.key) || mayShareBytes(node.value));
}
