import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { fileURLToPath } from 'node:url';

type Response = { readonly id: number; readonly ok: boolean; readonly value?: unknown; readonly message?: string };

export interface AgentOptions {
  readonly script: URL;
  readonly commandPrefix: readonly string[];
  /** The file to which the standard error of the process is appended. */
  readonly errorFile: string;
  /** Receives messages that are not responses. */
  readonly onMessage?: (message: object) => void;
  readonly onStarted: (pid: number) => void;
}

/** A helper process of the harness with its own network endpoint. Requests and responses use Node's IPC channel. */
export class Agent {
  readonly #child: ChildProcess;
  readonly #pending = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>();
  #nextId = 1;

  constructor({ script, commandPrefix, errorFile, onMessage, onStarted }: AgentOptions) {
    const command = [...commandPrefix, process.execPath, fileURLToPath(script)];
    this.#child = spawn(command[0] as string, command.slice(1), {
      stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
    });
    if (this.#child.pid !== undefined) onStarted(this.#child.pid);
    this.#child.stderr?.on('data', (text: Buffer) => appendFileSync(errorFile, text));
    this.#child.on('message', (message: Response | object) => {
      if (!('id' in message)) {
        onMessage?.(message);
        return;
      }
      const pending = this.#pending.get(message.id);
      this.#pending.delete(message.id);
      if (message.ok) pending?.resolve(message.value ?? 0);
      else pending?.reject(new Error(message.message));
    });
    const onEnd = () => {
      for (const { reject } of this.#pending.values()) reject(new Error(`${fileURLToPath(script)} has exited`));
      this.#pending.clear();
    };
    this.#child.once('error', onEnd);
    this.#child.once('exit', onEnd);
  }

  request<Value = number>(body: object): Promise<Value> {
    const id = this.#nextId++;
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { resolve, reject });
      this.#child.send({ id, ...body }, (error) => {
        if (error) reject(error);
      });
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Lets the process exit on its own, and kills it after a timeout. */
  async close(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = new Promise<void>((resolve) => this.#child.once('exit', () => resolve()));
    if (this.#child.connected) this.#child.disconnect();
    const killer = setTimeout(() => this.#child.kill('SIGKILL'), 6_000);
    await ended;
    clearTimeout(killer);
  }
}

/** Serves the requests of an `Agent` in its child process. After a disconnect, it runs `close` and exits. */
export function serveRequests<Request extends { readonly id: number }>(
  handle: (request: Request) => Promise<unknown>,
  close?: () => Promise<void> | undefined,
): void {
  // Node writes the cache only at a normal exit. The successor of a killed process would compile everything again.
  flushCompileCache();
  process.on('message', (request: Request) => {
    handle(request).then(
      (value) => process.send?.({ id: request.id, ok: true, value }),
      (error: Error) => process.send?.({ id: request.id, ok: false, message: `${error.name}: ${error.message}` }),
    );
  });
  process.on('disconnect', () => void Promise.resolve(close?.()).finally(() => process.exit(0)));
}
