import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { Condition, Notice } from '@naru/observability';
import { quoted } from '@naru/observability';
import type { NodeLayout, ServiceName } from './layout.ts';

export type NodeState = 'starting' | 'running' | 'down';

export interface NodeStatus {
  readonly name: string;
  readonly state: NodeState;
  readonly pid: number | undefined;
  /** The reason why the node is down, in one line. */
  readonly reason: string | undefined;
  /** The current conditions that the node reports. */
  readonly conditions: readonly Condition[];
}

export interface NodeStart {
  readonly node: { readonly name: string; readonly kind: NodeLayout['kind'] | ServiceName };
  readonly properties: string;
  /** The node has exited unexpectedly. */
  readonly onDeath: (status: NodeStatus) => void;
  /** The node reports that a condition has started, persists or has ended. */
  readonly onNotice: (name: string, notice: Notice) => void;
  readonly onWarning: (name: string, line: string) => void;
}

/** Time limit for a graceful shutdown, after which the node is killed, milliseconds. */
const stopTimeoutMs = 30_000;

/**
 * One child process of a local cluster. Its standard input is a pipe from the parent. When the parent exits for
 * any reason, the pipe closes and the child stops, so no node outlives its parent.
 */
export class NodeProcess {
  readonly name: string;
  readonly #start: NodeStart;
  #child: ChildProcess | undefined;
  #state: NodeState = 'down';
  #reason: string | undefined;
  #conditions: readonly Condition[] = [];
  #stopping = false;
  #ended: Promise<void> = Promise.resolve();

  constructor(start: NodeStart) {
    this.name = start.node.name;
    this.#start = start;
  }

  get status(): NodeStatus {
    const pid = this.#state === 'down' ? undefined : this.#child?.pid;
    return { name: this.name, state: this.#state, pid, reason: this.#reason, conditions: this.#conditions };
  }

  /** Resolves when the node is ready. If the node exits earlier, rejects with its error and the error's code. */
  async start(): Promise<void> {
    if (this.#state !== 'down') throw new Error(`${this.name} is already ${this.#state}`);
    const { node, properties } = this.#start;
    const child = spawn(process.execPath, [program(), node.kind, '--config', properties, '--supervised'], {
      stdio: ['pipe', 'pipe', 'pipe'],
      // Nodes get the young generation that `bin/naru` sets, also if another program has started the cluster.
      env: { ...process.env, NODE_OPTIONS: `--max-semi-space-size=8 ${process.env.NODE_OPTIONS ?? ''}` },
      // In its own process group, the node does not receive Ctrl-C from the terminal. The parent receives it and stops
      // the nodes in order.
      detached: true,
    });
    this.#child = child;
    this.#state = 'starting';
    this.#reason = undefined;
    this.#stopping = false;
    let lastLine = '';
    let failure: string | undefined;
    let failureCode: string | undefined;
    createInterface({ input: child.stderr as NodeJS.ReadableStream }).on('line', (line) => {
      if (line.trim() !== '') lastLine = line.trim();
      // Node follows this line with a native stack trace, and aborts.
      if (line.startsWith('FATAL ERROR: ')) failure ??= fatalErrorOf(line);
    });
    this.#ended = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        const wasRunning = this.#state === 'running';
        this.#state = 'down';
        this.#conditions = [];
        this.#reason = describeEnd(code, signal, failure ?? (signal === null ? lastLine : ''));
        if (wasRunning && !this.#stopping) this.#start.onDeath({ ...this.status, pid: child.pid });
        resolve();
      });
      child.once('error', (error) => {
        lastLine = error.message;
      });
    });
    await new Promise<void>((resolve, reject) => {
      createInterface({ input: child.stdout as NodeJS.ReadableStream }).on('line', (line) => {
        if (line.startsWith('notice ')) this.#noticed(JSON.parse(line.slice('notice '.length)) as Notice);
        if (line.startsWith('failed ')) failure = this.#failureOf(JSON.parse(line.slice('failed '.length)) as string[]);
        if (line.startsWith('code ')) failureCode = line.slice('code '.length);
        if (line.startsWith('warning ')) this.#start.onWarning(this.name, line.slice('warning '.length));
        if (!line.startsWith('ready') || this.#state !== 'starting') return;
        this.#state = 'running';
        resolve();
      });
      void this.#ended.then(() => {
        const error = new Error(`${this.name} did not start: ${failure ?? (lastLine || this.#reason)}`);
        reject(Object.assign(error, { code: failureCode }));
      });
    });
  }

  /**
   * Inserts the path of the properties file into a command that the node suggests, because the node does not know the
   * path.
   */
  #failureOf(lines: readonly string[]): string {
    return lines.join('; ').replaceAll('--config FILE', `--config ${quoted(this.#start.properties)}`);
  }

  #noticed(notice: Notice): void {
    this.#conditions = notice.conditions;
    this.#start.onNotice(this.name, notice);
  }

  /** Asks the node to stop, and kills it after the time limit. `withCluster` spares a broker its handover. */
  async stop({ withCluster = false }: { readonly withCluster?: boolean } = {}): Promise<void> {
    const child = this.#child;
    if (child === undefined || this.#state === 'down') return;
    this.#stopping = true;
    // The write fails only if the node has exited.
    if (withCluster && this.#state === 'running') child.stdin?.on('error', () => {}).end('cluster stop\n');
    else child.kill('SIGTERM');
    const killer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
    await this.#ended;
    clearTimeout(killer);
  }
}

function fatalErrorOf(line: string): string {
  if (!line.includes('heap out of memory')) return line;
  return 'JavaScript heap out of memory; start the cluster with a larger heap, as in NODE_OPTIONS=--max-old-space-size=8192';
}

function describeEnd(code: number | null, signal: NodeJS.Signals | null, lastLine: string): string {
  const detail = code !== 0 && lastLine !== '' ? `: ${lastLine}` : '';
  return signal !== null ? `killed by ${signal}${detail}` : `exited with status ${code}${detail}`;
}

/**
 * The path of the `naru` command, which also runs single nodes. It comes from `imports` in package.json: a source file
 * in a checkout, a bundle in an installed package.
 */
function program(): string {
  return fileURLToPath(import.meta.resolve('#naru'));
}
