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
  /** The words that select what the command does, for shell completion. */
  readonly actions?: readonly string[];
  /** Returns the exit status. A thrown error is printed as one line and results in status 1. */
  run(argv: readonly string[]): Promise<number>;
}

/** The sub-commands by their names. */
export type CommandTable = Readonly<Record<string, CommandEntry>>;

interface CommandEntry {
  readonly summary: string;
  readonly load: () => Promise<{ command: Command }>;
}

/** An expected failure. Its message is printed without a stack. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
}

/** Thrown by a command that stands for another one. `argv` are the arguments of `naru` to run instead. */
export class Redirection extends Error {
  override readonly name = 'Redirection';
  readonly argv: readonly string[];

  constructor(argv: readonly string[]) {
    super(`run naru ${argv[0]} instead`);
    this.argv = argv;
  }
}
