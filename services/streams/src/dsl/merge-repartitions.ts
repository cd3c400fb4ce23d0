import { childrenOf, type Edges, type Operator, parentsOf } from './operator.ts';

/** The path from a key-changing operator to a repartitioning that it causes. */
interface Path {
  /** The operator that changes the key, or that merges streams of which one has a changed key. */
  readonly start: Operator;
  /** The operators in between, in order. They only filter records. */
  readonly between: readonly Operator[];
  readonly repartition: Operator;
}

/** Merges the repartitionings that follow the same key-changing operator into one, directly after that operator. */
export function mergeRepartitions(declared: Edges): Edges {
  const paths = [...declared.keys()].flatMap((operator) => (operator.shared ? (pathTo(declared, operator) ?? []) : []));
  const starts = new Set(paths.map(({ start }) => start));
  return Array.from(starts, (start) => paths.filter((path) => path.start === start)).reduce(merged, declared);
}

function pathTo(edges: Edges, repartition: Operator): Path | undefined {
  const between: Operator[] = [];
  let [start] = parentsOf(edges, repartition);
  while (start?.effect === 'selects') {
    between.unshift(start);
    [start] = parentsOf(edges, start);
  }
  return start !== undefined && bringsNewKeys(edges, start) ? { start, between, repartition } : undefined;
}

function bringsNewKeys(edges: Edges, operator: Operator): boolean {
  if (operator.effect === undefined) return false;
  return operator.effect === 'rekeys' || parentsOf(edges, operator).some((parent) => bringsNewKeys(edges, parent));
}

function merged(edges: Edges, paths: readonly Path[]): Edges {
  const { start, repartition: first } = paths[0] as Path;
  const moved = new Set(paths.flatMap(({ between }) => between));
  const isOnPath = (child: Operator): boolean => moved.has(child) || paths.some((path) => path.repartition === child);
  // Other children of the moved operators received records with null keys before, and must still receive them.
  const shared = first.shared!([...moved].some((operator) => !childrenOf(edges, operator).every(isOnPath)));
  const replaced = new Map(paths.map(({ repartition, between }) => [repartition, between.at(-1) ?? shared]));
  const result = new Map<Operator, ReadonlySet<Operator>>();
  for (const [operator, parents] of edges) {
    if (replaced.has(operator)) continue;
    const newParent = (parent: Operator): Operator =>
      parent === start && moved.has(operator) ? shared : (replaced.get(parent) ?? parent);
    result.set(operator, new Set(Array.from(parents, newParent)));
    if (operator === start) result.set(shared, new Set([start]));
  }
  return result;
}
