import { groupBy } from '@naru/runtime';
import type { GlobalStore, TopologyNode } from './node.ts';

/** A part of a topology, with its number in `describe()`. */
export interface SubTopology {
  readonly id: number;
  readonly nodes: readonly TopologyNode[];
  /** The global store that the part fills, if any. */
  readonly global: GlobalStore | undefined;
}

/**
 * The parts of a topology that only topics connect. Nodes belong together when one follows the other or when they use
 * the same store. A part is a task for each of its partitions.
 */
export function subTopologies(nodes: readonly TopologyNode[]): readonly (readonly TopologyNode[])[] {
  /** Node or store → another of the same part; to itself at the end of the chain. */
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
