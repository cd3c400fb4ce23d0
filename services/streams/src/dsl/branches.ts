import { TopologyError } from '../errors.ts';
import { branch, type Predicate, passThrough } from '../operators/stateless.ts';
import { follow } from './operators.ts';
import type { Named } from './options.ts';
import type { StreamOrigin } from './origins.ts';

/** Maps each branch name to its predicate. `'otherwise'` receives the records that match no other branch. */
export type Branches<K, V> = Readonly<Record<string, Predicate<K, V> | 'otherwise'>>;

/** Maps each branch name to its stream. */
export type BranchStreams<B, Stream> = { readonly [Name in keyof B]: Stream };

interface BranchPlan<K, V> {
  readonly conditions: readonly { readonly child: string; readonly predicate: Predicate<K, V> }[];
  readonly otherwise: string | undefined;
  /** Name of a branch → name of its operator. */
  readonly children: Readonly<Record<string, string>>;
}

/** Splits a stream, and returns the branches with their names. */
export function branched<K, V>(
  origin: StreamOrigin<K, V>,
  branches: Branches<K, V>,
  options: Named,
): [string, StreamOrigin<K, V>][] {
  const { graph } = origin;
  const splitter = graph.nameOf('KSTREAM-BRANCH-', options.name);
  const { conditions, otherwise, children } = branchesOf(splitter, branches);
  const split = { ...origin, operator: follow(origin, splitter, branch(conditions, otherwise), { effect: 'selects' }) };
  return Object.entries(children).map(([name, child]) => [
    name,
    { ...origin, operator: follow(split, graph.nameOf('', child), passThrough, { effect: 'selects' }) },
  ]);
}

/** The branch operators are named after the operator that splits the stream. */
function branchesOf<K, V>(splitter: string, branches: Branches<K, V>): BranchPlan<K, V> {
  const names = Object.keys(branches);
  const numeric = names.find((name) => /^\d+$/.test(name));
  if (numeric !== undefined)
    throw new TopologyError(`branch '${numeric}' needs a name with letters: JavaScript changes the order of numbers`);
  const others = names.filter((name) => branches[name] === 'otherwise');
  if (others.length > 1) throw new TopologyError(`only one branch can be 'otherwise', not ${others.join(' and ')}`);
  const children = Object.fromEntries(names.map((name) => [name, `${splitter}-${name}`]));
  const conditions = Object.entries(branches).flatMap(([name, predicate]) =>
    predicate === 'otherwise' ? [] : [{ child: children[name] as string, predicate }],
  );
  return { conditions, otherwise: others[0] === undefined ? undefined : children[others[0]], children };
}
