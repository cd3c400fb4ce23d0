import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitUntil } from './wait.ts';

const projectRoot = join(import.meta.dirname, '../..');

// The compile cache halves the startup time of the Node.js processes that a test starts, as it does in `bin/naru`.
process.env.NODE_COMPILE_CACHE ??= join(projectRoot, 'node_modules/.cache/naru');

export interface ProgramOptions {
  readonly cwd?: string | undefined;
  /** Variables that are added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** A file to which standard output and standard error are appended. */
  readonly logFile?: string;
}

/** A child process whose output is collected. Disposing of the object kills the process. */
export class Program implements AsyncDisposable {
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves with the exit status, which is null if the program was killed or could not be started. */
  readonly exited: Promise<number | null>;
  stdout = '';
  /** If the program could not be started, this is the reason. */
  stderr = '';
  /** Standard output and standard error, in the order of arrival. */
  output = '';
  #exitReason: string | undefined;

  constructor(program: string, argv: readonly string[], { cwd, env, logFile }: ProgramOptions = {}) {
    this.child = spawn(program, argv, { cwd, env: { ...process.env, ...env } });
    const collect = (stream: 'stdout' | 'stderr', text: string): void => {
      this[stream] += text;
      this.output += text;
      if (logFile !== undefined) appendFileSync(logFile, text);
    };
    for (const stream of ['stdout', 'stderr'] as const)
      this.child[stream].setEncoding('utf8').on('data', (text: string) => collect(stream, text));
    // A program may exit without reading its input.
    this.child.stdin.on('error', () => {});
    this.child.on('error', (error) => collect('stderr', error.message));
    this.exited = new Promise((resolve) => {
      this.child.once('close', (status, signal) => {
        const cause = status === 0 ? '' : `: ${lastLine(this.stderr || this.stdout)}`;
        this.#exitReason = signal === null ? `exited with status ${status}${cause}` : `was killed by ${signal}`;
        resolve(this.child.pid === undefined ? null : status);
      });
    });
  }

  get isRunning(): boolean {
    return this.#exitReason === undefined;
  }

  /** Completes a sentence about the program, such as "was killed by SIGKILL". Undefined while the program runs. */
  get exitReason(): string | undefined {
    return this.#exitReason;
  }

  /** Waits until `isReady` holds. Kills the program and throws if it exits first or does not become ready in time. */
  async waitUntilReady(
    name: string,
    isReady: () => boolean | Promise<boolean>,
    timeoutMs = 60_000,
    intervalMs = 100,
  ): Promise<void> {
    let hasBecomeReady = false;
    const isSettled = async (): Promise<boolean> => {
      hasBecomeReady = await isReady();
      return hasBecomeReady || !this.isRunning;
    };
    await waitUntil(isSettled, timeoutMs, intervalMs);
    if (hasBecomeReady) return;
    const reason = this.#exitReason ?? `was not ready within ${timeoutMs} ms: ${lastLine(this.output)}`;
    await this.kill();
    throw new Error(`${name} did not start; it ${reason}`);
  }

  /** Closes standard input and waits for the program to exit. Kills the program after `timeoutMs`. */
  closeInput(timeoutMs = 60_000): Promise<number | null> {
    this.child.stdin.end();
    return this.#exitWithin(timeoutMs);
  }

  /** Sends a signal and waits for the program to exit. Kills the program after `timeoutMs`. */
  stop(signal: NodeJS.Signals = 'SIGTERM', timeoutMs = 30_000): Promise<number | null> {
    this.child.kill(signal);
    return this.#exitWithin(timeoutMs);
  }

  async kill(): Promise<void> {
    await this.stop('SIGKILL');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }

  #exitWithin(timeoutMs: number): Promise<number | null> {
    const timer = setTimeout(() => this.child.kill('SIGKILL'), timeoutMs);
    return this.exited.finally(() => clearTimeout(timer));
  }
}

export interface Output {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions extends ProgramOptions {
  readonly input?: string;
  /** The program is killed after this time. The default is one minute. */
  readonly timeoutMs?: number;
}

/** Runs a program to completion. If it is killed or cannot be started, the status is null and stderr says why. */
export async function run(program: string, argv: readonly string[], options: RunOptions = {}): Promise<Output> {
  const running = new Program(program, argv, options);
  if (options.input) running.child.stdin.write(options.input);
  const status = await running.closeInput(options.timeoutMs);
  const { stdout, stderr, child } = running;
  return { status, stdout, stderr: child.signalCode === null ? stderr : `${stderr}\nkilled by ${child.signalCode}` };
}

/** Returns the path of a command in `bin/`. */
export function launcher(name: string): string {
  return join(projectRoot, 'bin', name);
}

/** Runs a command in `bin/` to completion. The time limit is generous, because `naru cluster start` runs this way. */
export function runTool(name: string, argv: readonly string[], options: RunOptions = {}): Promise<Output> {
  return run(launcher(name), argv, { timeoutMs: 900_000, ...options });
}

export async function isInstalled(program: string): Promise<boolean> {
  return (await run('sh', ['-c', 'command -v "$0"', program])).status === 0;
}

/** Returns the last line that is not empty. */
export function lastLine(text: string): string {
  return text.trim().split('\n').at(-1) ?? '';
}
