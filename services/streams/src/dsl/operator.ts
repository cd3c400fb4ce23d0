import type { Topology } from '../topology/topology.ts';

/** An operator as it was declared. `build()` makes one or more nodes of the topology from it. */
export interface Operator {
  /** Name of the node that its children follow. */
  readonly name: string;
  /** Adds the nodes. `parents`: names of the nodes that they follow. */
  readonly addTo: (topology: Topology, parents: readonly string[], build: Build) => void;
  /** Also joins records without a key: the operators before it have to pass them on. */
  readonly joinsNullKeys?: boolean | undefined;
  /** What it does to records, for the optimiser. Undefined: anything, so nothing is moved across it. */
  readonly effect?: 'selects' | 'merges' | 'rekeys' | undefined;
  /** In a repartitioning that the builder has added: makes one with the same topic for several operators. */
  readonly shared?: ((keepsNullKeys: boolean) => Operator) | undefined;
}

/** Operator → its parents, in the order in which operators are added to the topology. */
export type Edges = ReadonlyMap<Operator, ReadonlySet<Operator>>;

/** One call of `build()`. */
export interface Build {
  readonly edges: Edges;
  readonly optimize: boolean;
}

export function childrenOf(edges: Edges, operator: Operator): Operator[] {
  return [...edges].flatMap(([child, parents]) => (parents.has(operator) ? [child] : []));
}

export function parentsOf(edges: Edges, operator: Operator): Operator[] {
  return [...(edges.get(operator) ?? [])];
}
