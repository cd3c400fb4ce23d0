import { rmSync } from 'node:fs';
import type { StreamsOptions } from '@naru/streams';
import { Agent, type AgentOptions } from '../../../harness/faults/agent.ts';
import type { InstanceMessage } from './instance-process.ts';

export interface InstanceOptions {
  readonly name: string;
  readonly agent: Omit<AgentOptions, 'script' | 'onMessage'>;
  readonly topic: string;
  readonly streams: StreamsOptions & { readonly stateDir: string };
  /** Called if the process exited on its own or could not be closed. */
  readonly onFailure: (reason: string) => void;
}

const closeTimeoutMs = 60_000;

/** One instance of the application, consisting of a state directory and the successive processes that use it. */
export class Instance {
  readonly name: string;
  readonly #options: InstanceOptions;
  #agent: Agent | undefined;
  /** Whether the current process has joined the group. */
  hasStarted = false;
  /** When the current process last changed its stores, by `performance.now()`. */
  workedMs = 0;

  constructor(options: InstanceOptions) {
    this.name = options.name;
    this.#options = options;
  }

  get isUp(): boolean {
    return this.#agent !== undefined;
  }

  start(): void {
    const { topic, streams: options, onFailure } = this.#options;
    const agent = new Agent({
      ...this.#options.agent,
      script: new URL('./instance-process.ts', import.meta.url),
      onMessage: (message) => {
        if (this.#agent !== agent) return;
        if ((message as InstanceMessage).event === 'started') this.hasStarted = true;
        else this.workedMs = performance.now();
      },
    });
    this.#agent = agent;
    agent.request({ command: 'run', topic, options }).catch((error: Error) => {
      if (this.#agent !== agent) return;
      onFailure(`${this.name} exited unexpectedly: ${error.message}`);
      void this.kill();
    });
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#agent?.signal(signal);
  }

  async kill(): Promise<void> {
    const agent = this.#agent;
    this.#agent = undefined;
    this.hasStarted = false;
    this.workedMs = 0;
    agent?.signal('SIGKILL');
    await agent?.close();
  }

  /** A graceful shutdown. */
  async stop(): Promise<void> {
    const { onFailure } = this.#options;
    const timer = setTimeout(() => {
      onFailure(`${this.name} did not close within ${closeTimeoutMs} ms`);
      void this.kill();
    }, closeTimeoutMs);
    await this.#agent?.request({ command: 'close' }).catch((error: Error) => {
      if (this.isUp) onFailure(`${this.name} failed to close: ${error.message}`);
    });
    clearTimeout(timer);
    await this.kill();
  }

  wipe(): void {
    rmSync(this.#options.streams.stateDir, { recursive: true, force: true });
  }
}
