import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { compiledPath } from './agent.ts';

export type NodeKind = 'broker' | 'coordinator';

export interface NodeOptions {
  readonly name: string;
  readonly kind: NodeKind;
  readonly id: number;
  readonly directory: string;
  readonly properties: string;
  readonly commandPrefix: readonly string[];
  /** Environment variables of this process only. */
  readonly environment: Readonly<Record<string, string>>;
  readonly onStarted: (pid: number) => void;
}

const startTimeoutMs = 60_000;
const stopTimeoutMs = 30_000;

/**
 * One broker or coordinator process. Nothing is written to its standard input: the pipe closes when the harness dies,
 * and then the node ends by itself.
 */
export class ChaosNode {
  readonly options: NodeOptions;
  #child: ChildProcess | undefined;
  #ended: Promise<void> = Promise.resolve();
  #reason = 'never started';

  constructor(options: NodeOptions) {
    this.options = options;
  }

  get name(): string {
    return this.options.name;
  }

  get isUp(): boolean {
    return this.#child !== undefined;
  }

  /** Why it is down. */
  get reason(): string {
    return this.#reason;
  }

  /** Resolves when the node is ready. Rejects with its last line of output if it ends before or takes too long. */
  async start(): Promise<void> {
    if (this.#child !== undefined) throw new Error(`${this.name} is already running`);
    const { commandPrefix, environment, properties, kind } = this.options;
    const variables = Object.entries(environment).map(([key, value]) => `${key}=${value}`);
    const command = [
      ...commandPrefix,
      ...(variables.length > 0 ? ['env', ...variables] : []),
      process.execPath,
      fileURLToPath(import.meta.resolve(kind === 'broker' ? '@naru/broker/main' : '@naru/coordinator/main')),
      '--config',
      properties,
      '--supervised',
    ];
    const env = { NODE_COMPILE_CACHE: compiledPath, ...process.env };
    const child = spawn(command[0] as string, command.slice(1), { stdio: ['pipe', 'pipe', 'pipe'], env });
    this.#child = child;
    let lastLine = '';
    createInterface({ input: child.stderr as NodeJS.ReadableStream }).on('line', (line) => {
      if (line.trim() !== '') lastLine = line.trim();
      appendFileSync(join(this.options.directory, 'stderr.txt'), `${line}\n`);
    });
    this.#ended = new Promise((resolve) => {
      child.once('error', (error) => {
        lastLine = error.message;
      });
      child.once('close', (code, signal) => {
        this.#child = undefined;
        this.#reason = signal === null ? `ended with status ${code}: ${lastLine}` : `killed by ${signal}`;
        resolve();
      });
    });
    if (child.pid !== undefined) this.options.onStarted(child.pid);
    await this.#ready(child, () => lastLine);
  }

  #ready(child: ChildProcess, lastLine: () => string): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        child.kill('SIGKILL');
        reject(new Error(`${this.name} was not ready within ${startTimeoutMs} ms: ${lastLine()}`));
      }, startTimeoutMs);
      createInterface({ input: child.stdout as NodeJS.ReadableStream }).on('line', (line) => {
        if (!line.startsWith('ready')) return;
        clearTimeout(timer);
        resolve();
      });
      void this.#ended.then(() => {
        clearTimeout(timer);
        reject(new Error(`${this.name} did not start: ${lastLine() || this.#reason}`));
      });
    });
  }

  /** Pauses or continues the process; does nothing if it is down. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child?.kill(signal);
  }

  /** Resolves when the process has ended. */
  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#ended;
  }

  /** Sends SIGTERM, and SIGKILL after a timeout. Returns whether the shutdown was graceful. */
  async stop(): Promise<boolean> {
    const child = this.#child;
    if (child === undefined) return true;
    child.kill('SIGTERM');
    const killer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
    await this.#ended;
    clearTimeout(killer);
    return this.#reason.startsWith('ended with status 0');
  }
}
