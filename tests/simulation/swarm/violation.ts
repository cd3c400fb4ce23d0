import type { Simulation } from '@naru/runtime/simulated';

/** A violated invariant. `invariant` is its name in `tests/invariants.ts`. */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly invariant: string;

  constructor(invariant: string, text: string) {
    super(`${invariant}: ${text}`);
    this.invariant = invariant;
  }
}

export function require(condition: boolean, invariant: string, text: () => string): asserts condition {
  if (!condition) throw new Violation(invariant, text());
}

const uncaught = ['unhandledRejection', 'uncaughtException'] as const;

/** An error that no node catches ends the run, as it would end a real process. */
export async function playWithUncaughtErrors(
  run: { readonly sim: Simulation },
  play: () => Promise<void>,
): Promise<void> {
  const unhandled = (error: unknown): void => {
    if (run.sim.hasGhost) return;
    run.sim.at(0, () => {
      throw error;
    });
  };
  for (const event of uncaught) process.on(event, unhandled);
  try {
    await play();
  } finally {
    for (const event of uncaught) process.off(event, unhandled);
  }
}
