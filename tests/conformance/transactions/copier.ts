import { join } from 'node:path';
import { Program } from '../../harness/processes.ts';

/** The command-line arguments of a copier, in this order. */
export interface CopyTask {
  readonly servers: string;
  readonly group: string;
  readonly input: string;
  readonly output: string;
  /** Unique among the members, and the same after a restart. */
  readonly transactionalId: string;
  /** A directory for the copier's files. */
  readonly directory: string;
}

export interface CopierProgram {
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** A process that copies records in transactions until its standard input is closed. */
export class Copier {
  readonly name: string;
  readonly #launch: () => Program;
  #program: Program | undefined;
  #hasCrashed = false;

  constructor({ command: [program = '', ...argv], env }: CopierProgram, task: CopyTask) {
    const { servers, group, input, output, transactionalId, directory } = task;
    this.name = transactionalId;
    const all = [...argv, servers, group, input, output, transactionalId, directory];
    this.#launch = () => new Program(program, all, { env, logFile: join(directory, 'output.txt') });
  }

  get lastOutput(): string {
    return `${this.#program?.output.slice(-500)} ${this.#program?.exitReason ?? ''}`;
  }

  /** Whether the process has ever exited on its own. The other member, or a restart, would hide such a failure. */
  get hasCrashed(): boolean {
    return this.#hasCrashed;
  }

  start(): void {
    const program = this.#launch();
    this.#program = program;
    program.child.once('close', (_, signal) => {
      this.#hasCrashed ||= signal !== 'SIGKILL' && !program.child.stdin.writableEnded;
    });
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#program?.child.kill(signal);
  }

  async kill(): Promise<void> {
    await this.#program?.kill();
  }

  /** Closes standard input. Returns the exit status, or null if the process had to be killed. */
  async end(): Promise<number | null> {
    return (await this.#program?.closeInput(20_000)) ?? null;
  }
}
