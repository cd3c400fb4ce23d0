import type { TopologyNode } from '../topology/node.ts';

/** The number of steps that may be queued for each concurrent call. Completed calls wait for an earlier slow call. */
const stepsPerCall = 8;

/** The names of the nodes that have unfinished earlier records. */
export interface EarlierSteps {
  readonly waiting: ReadonlySet<string>;
  readonly called: ReadonlySet<string>;
}

/** Decides whether a node may process a record while earlier ones are not finished. */
export interface RunAhead {
  mayRun(openCalls: number, earlier: EarlierSteps): boolean;
  /** Whether a concurrent node has all the calls that it may have. */
  isFull(openCalls: number): boolean;
}

/** Returns the maximum number of unfinished steps in a task. */
export function stepsMaxOf(nodes: readonly TopologyNode[]): number {
  return nodes.map(concurrencyOf).reduce((sum, calls) => (calls > 1 ? sum + calls * stepsPerCall : sum), 1);
}

/** Returns the rules for concurrent nodes and their ancestors, by name. Other nodes gain nothing by running ahead. */
export function runAheadRules(nodes: readonly TopologyNode[]): ReadonlyMap<string, RunAhead> {
  const ancestors = new Map<string, ReadonlySet<string>>();
  const withAncestors = (name: string): string[] => [name, ...(ancestors.get(name) ?? [])];
  for (const { name, parents } of nodes) ancestors.set(name, new Set(parents.flatMap(withAncestors)));
  const ahead = new Set(nodes.filter((node) => concurrencyOf(node) > 1).flatMap(({ name }) => withAncestors(name)));
  const ruleOf = (node: TopologyNode): RunAhead => {
    // A record at one of these nodes may still reach this node, or one of its stores.
    const sharers = nodes.filter((other) => sharesStore(node, other)).map(({ name }) => name);
    const before = [...new Set([...node.parents, ...sharers].flatMap(withAncestors))];
    return {
      isFull: (openCalls) => openCalls > 1 && openCalls >= concurrencyOf(node),
      mayRun: (openCalls, { waiting, called }) =>
        openCalls < concurrencyOf(node) &&
        !waiting.has(node.name) &&
        !before.some((name) => waiting.has(name) || called.has(name)),
    };
  };
  return new Map(nodes.filter(({ name }) => ahead.has(name)).map((node) => [node.name, ruleOf(node)]));
}

function concurrencyOf(node: TopologyNode): number {
  return node.kind === 'processor' ? (node.concurrency ?? 1) : 1;
}

export function sharesStore(one: TopologyNode, other: TopologyNode): boolean {
  return one.kind === 'processor' && other.kind === 'processor' && [...one.stores].some((s) => other.stores.has(s));
}
