import { type ChildProcess, spawn } from 'node:child_process';
import { createWriteStream, type WriteStream } from 'node:fs';

/** What a copying process is told, in this order, as its arguments. */
export interface CopyTask {
  readonly servers: string;
  readonly group: string;
  readonly input: string;
  readonly output: string;
  /** Unique among the members, and the same after a restart. */
  readonly transactionalId: string;
  /** For files of its own. */
  readonly directory: string;
}

export interface CopierProgram {
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

const endMsMax = 20_000;

/** A process that copies in transactions until its standard input is closed. */
export class Copier {
  readonly name: string;
  readonly #program: CopierProgram;
  readonly #argv: readonly string[];
  readonly #log: WriteStream;
  #child: ChildProcess | undefined;
  #ended: Promise<number | null> = Promise.resolve(null);
  #lastOutput = '';
  #hasCrashed = false;

  constructor(program: CopierProgram, task: CopyTask) {
    this.name = task.transactionalId;
    this.#program = program;
    this.#argv = [task.servers, task.group, task.input, task.output, task.transactionalId, task.directory];
    this.#log = createWriteStream(`${task.directory}/${task.transactionalId}.txt`);
  }

  /** The end of what it has printed. */
  get lastOutput(): string {
    return this.#lastOutput;
  }

  /** It has ended by itself at some time. The other member, or a restart, would hide that. */
  get hasCrashed(): boolean {
    return this.#hasCrashed;
  }

  start(): void {
    const [program = '', ...argv] = this.#program.command;
    const child = spawn(program, [...argv, ...this.#argv], { env: { ...process.env, ...this.#program.env } });
    this.#child = child;
    this.#note(`started, pid ${child.pid}`);
    child.stdin.on('error', () => {});
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => this.#note(text.trimEnd()));
    }
    this.#ended = new Promise((resolve) => {
      child.once('error', (error) => this.#note(error.message));
      child.once('close', (status, signal) => {
        this.#note(`ended with ${signal ?? status}`);
        this.#hasCrashed ||= signal !== 'SIGKILL' && !child.stdin.writableEnded;
        this.#child = undefined;
        resolve(status);
      });
    });
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#note(signal);
    this.#child?.kill(signal);
  }

  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#ended;
  }

  /** Closes its standard input. Returns its exit status; null if it had to be killed. */
  async end(): Promise<number | null> {
    this.#child?.stdin?.end();
    const overdue = setTimeout(() => this.#child?.kill('SIGKILL'), endMsMax);
    const status = await this.#ended;
    clearTimeout(overdue);
    return status;
  }

  #note(text: string): void {
    this.#lastOutput = (this.#lastOutput + text).slice(-500);
    for (const line of text.split('\n')) this.#log.write(`${new Date().toISOString()} ${line}\n`);
  }
}
