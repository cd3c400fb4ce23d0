import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Query } from './cases.ts';
import type { Application } from './topologies.ts';

/** Each command gets one reply when it is complete. */
export type Command =
  /** With `restores`, there is an earlier reply when the restore begins. */
  | (Application & { readonly do: 'start'; readonly restores: boolean })
  /** Resumes, and replies with the number of processed records once it has reached `total` and stopped growing. */
  | { readonly do: 'process'; readonly total: number }
  /** Replies with the number of rows found. */
  | { readonly do: 'query'; readonly query: Query; readonly calls: number; readonly keys: number }
  | { readonly do: 'pause' | 'close' };

const replyTimeoutMs = 120_000;

/** A long-lived process that runs the applications of one implementation. */
export class Side implements AsyncDisposable {
  readonly name: string;
  readonly #command: readonly string[];
  #process: ReturnType<typeof launch>;

  constructor(name: string, command: readonly string[]) {
    this.name = name;
    this.#command = command;
    this.#process = launch(command);
  }

  get pid(): number {
    return this.#process.child.pid as number;
  }

  call(command: Command): Promise<number> {
    this.#process.child.stdin.write(`${JSON.stringify(command)}\n`);
    return this.reply();
  }

  async reply(): Promise<number> {
    const { child, lines } = this.#process;
    const timer = setTimeout(() => child.kill('SIGKILL'), replyTimeoutMs);
    const messages: string[] = [];
    try {
      for (let line = await lines.next(); !line.done; line = await lines.next()) {
        if (line.value.startsWith('reply ')) return Number(line.value.slice('reply '.length));
        messages.push(line.value);
      }
    } finally {
      clearTimeout(timer);
    }
    throw new Error(
      `${this.name} ${child.killed ? 'did not reply' : 'exited'}: ${messages.join('\n').slice(0, 1_000)}`,
    );
  }

  /** After a failure, the state of the process is unknown. */
  async restart(): Promise<void> {
    this.#process.child.kill('SIGKILL');
    await this.#process.closed;
    this.#process = launch(this.#command);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { child, closed } = this.#process;
    child.stdin.end();
    const timer = setTimeout(() => child.kill('SIGKILL'), 30_000);
    await closed.finally(() => clearTimeout(timer));
  }
}

function launch([program, ...argv]: readonly string[]) {
  const child = spawn(program as string, argv, { stdio: ['pipe', 'ignore', 'pipe'] });
  // A process that has exited is reported by `reply`.
  child.stdin.on('error', () => {});
  return { child, lines: createInterface(child.stderr)[Symbol.asyncIterator](), closed: once(child, 'close') };
}
