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

/** Visits every world of the scope, breadth first. */
export function explore(scope: Scope): Exploration {
  const first = firstWorld(scope);
  const seen = new Set([keyOf(first)]);
  for (let frontier: [World, Path | undefined][] = [[first, undefined]]; frontier.length > 0; ) {
    const deeper: typeof frontier = [];
    for (const [world, before] of frontier) {
      for (const [step, after] of stepsOf(world, scope)) {
        const violation = violationOf(after);
        if (violation !== undefined) return { statesCount: seen.size, failure: [...stepsTo(before), step, violation] };
        if (after === world) continue;
        const { size } = seen;
        if (seen.add(keyOf(after)).size > size) deeper.push([after, { step, before }]);
      }
    }
    frontier = deeper;
  }
  return { statesCount: seen.size, failure: undefined };
}

function stepsTo(path: Path | undefined): string[] {
  return path === undefined ? [] : [...stepsTo(path.before), path.step];
}
