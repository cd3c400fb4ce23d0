import type { Flags } from './flags.ts';

/** One sub-command of `naru`. */
export interface Command<T extends Flags = Flags> {
  readonly name: string;
  /** One line for the list of commands. */
  readonly summary: string;
  readonly usage: string;
  readonly flags: T;
  /** The command parses its arguments itself, including `--help`. */
  readonly isPassedThrough?: boolean;
  readonly positionalMax?: number;
  /** Returns the exit status. A thrown error is printed as one line and results in status 1. */
  run(argv: readonly string[]): Promise<number>;
}

/** An expected failure. Its message is printed without a stack. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
}
