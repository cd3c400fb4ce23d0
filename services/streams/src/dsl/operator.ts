import type { Topology } from '../topology/topology.ts';

/** A declared operator. `build()` turns it into one or more nodes of the topology. */
export interface Operator {
  /** The name of the node that is the parent of the operator's children. */
  readonly name: string;
  /** Adds the nodes to the topology. `parents` are the names of their parent nodes. */
  readonly addTo: (topology: Topology, parents: readonly string[], build: Build) => void;
  /** True if the operator also joins records with null keys, so that upstream operators must forward them. */
  readonly joinsNullKeys?: boolean | undefined;
  /** The effect on records, for the optimizer. If undefined, no operator is moved across this one. */
  readonly effect?: 'selects' | 'merges' | 'rekeys' | undefined;
  /** Set for an automatic repartitioning. Creates a repartitioning with the same topic for several operators. */
  readonly shared?: ((keepsNullKeys: boolean) => Operator) | undefined;
}

/** Operator → its parents, in the order in which operators are added to the topology. */
export type Edges = ReadonlyMap<Operator, ReadonlySet<Operator>>;

/** The state of one call to `build()`. */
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
