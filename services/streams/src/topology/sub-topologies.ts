import { groupBy } from '@naru/runtime';
import type { GlobalStore, TopologyNode } from './node.ts';

/** A part of a topology, with its number in `describe()`. */
export interface SubTopology {
  readonly id: number;
  readonly nodes: readonly TopologyNode[];
  /** The global store that the sub-topology populates, if any. */
  readonly global: GlobalStore | undefined;
}

/**
 * Splits a topology into parts that are connected only through topics. Two nodes are in the same sub-topology if one is
 * a child of the other or if they share a store. A sub-topology has one task for each partition.
 */
export function subTopologies(nodes: readonly TopologyNode[]): readonly (readonly TopologyNode[])[] {
  /** A union-find structure that links each node or store to another in its sub-topology. A root links to itself. */
  const links = new Map<string, string>();
  const representative = (id: string): string => {
    const next = links.get(id) ?? id;
    return next === id ? id : representative(next);
  };
  for (const node of nodes) {
    const stores = node.kind === 'processor' ? [...node.stores].map((store) => `store ${store}`) : [];
    for (const related of [...node.parents, ...stores]) links.set(representative(related), representative(node.name));
  }
  return [...groupBy(nodes, (node) => representative(node.name)).values()];
}
