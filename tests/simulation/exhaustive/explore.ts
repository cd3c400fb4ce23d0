import { firstWorld, type Scope, stepsOf } from './steps.ts';
import { keyOf, violationOf, type World } from './world.ts';

export interface Exploration {
  readonly statesCount: number;
  /** A shortest sequence of steps that violates a property, followed by the violation. */
  readonly failure: readonly string[] | undefined;
}

interface Path {
  readonly step: string;
  readonly before: Path | undefined;
}

/** The state of a breadth-first search. It is plain data, so that it can be stored and continued. */
export interface Search {
  readonly scope: Scope;
  readonly seen: Set<string>;
  /** The unvisited worlds of the current depth, in reverse order. */
  frontier: [World, Path | undefined][];
  deeper: [World, Path | undefined][];
}

export function startSearch(scope: Scope): Search {
  const world = firstWorld(scope);
  return { scope, seen: new Set([keyOf(world)]), frontier: [[world, undefined]], deeper: [] };
}

/** Visits up to `worldsMax` further worlds. Returns undefined unless the search has ended. */
export function advance(search: Search, worldsMax: number): Exploration | undefined {
  const { scope, seen } = search;
  for (let visited = 0; visited < worldsMax; visited++) {
    if (search.frontier.length === 0) [search.frontier, search.deeper] = [search.deeper.reverse(), []];
    const [world, before] = search.frontier.pop() ?? [];
    if (world === undefined) return { statesCount: seen.size, failure: undefined };
    for (const [step, after] of stepsOf(world, scope)) {
      const violation = violationOf(after);
      if (violation !== undefined) return { statesCount: seen.size, failure: [...stepsTo(before), step, violation] };
      if (after === world) continue;
      const { size } = seen;
      if (seen.add(keyOf(after)).size > size) search.deeper.push([after, { step, before }]);
    }
  }
  return undefined;
}

/** Visits every world of the scope. */
export function explore(scope: Scope): Exploration {
  return advance(startSearch(scope), Number.POSITIVE_INFINITY) as Exploration;
}

function stepsTo(path: Path | undefined): string[] {
  return path === undefined ? [] : [...stepsTo(path.before), path.step];
}
