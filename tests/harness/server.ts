import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { launcher, Program } from './processes.ts';

export type Variables = Readonly<Record<string, string>>;

/** A process of `naru server` in a temporary working directory. */
export class Server implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'naru-server-'));
  readonly #variables: Variables;
  program: Program;

  constructor(variables: Variables) {
    this.#variables = variables;
    this.program = this.start();
  }

  /** Starts a process with the data of the previous process. */
  start(): Program {
    this.program = new Program(launcher('naru'), ['server'], { cwd: this.#directory, env: this.#variables });
    return this.program;
  }

  /** Resolves with the address of the first listener. */
  async ready(): Promise<string> {
    const address = (): string | undefined => /^ready server \d+ on (\S+)/m.exec(this.program.stdout)?.[1];
    await this.program.waitUntilReady('naru server', () => address() !== undefined, 120_000, 5);
    return address() as string;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
