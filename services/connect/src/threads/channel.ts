import type { MessagePort, Worker as Thread } from 'node:worker_threads';
import { ConfigError } from '@naru/config';

import type { Inquiry } from '../plugins/inspection.ts';
import type { TaskCommand, TaskFailure, TaskHost, TaskSpec } from '../tasks/task.ts';

/** What a connector's thread does for the main thread. `run` is the number of a task's run. */
export interface ThreadCalls {
  ping(): void;
  inspect(inquiry: Inquiry): Promise<unknown>;
  run(run: number, spec: TaskSpec): Promise<TaskFailure | undefined>;
  command(run: number, command: TaskCommand): void;
}

/** What the main thread does for a connector's thread. */
export interface MainCalls {
  host(run: number, method: keyof TaskHost, values: readonly unknown[]): unknown;
}

type Message =
  | { readonly id: number; readonly method: string; readonly values: readonly unknown[] }
  | { readonly id: number; readonly result: unknown }
  /** A copied error loses its class, so a `ConfigError` is marked by its key. */
  | { readonly id: number; readonly error: unknown; readonly configKey: string | undefined };

type Calls<T> = { [Method in keyof T]: (...values: never[]) => unknown };

/** Calls between two threads, in both directions. */
export class Channel<Remote extends Calls<Remote>> {
  readonly #port: MessagePort | Thread;
  readonly #pending = new Map<number, { resolve(result: never): void; reject(error: unknown): void }>();
  #lastId = 0;
  #end: Error | undefined;

  constructor(port: MessagePort | Thread, local: ThreadCalls | MainCalls) {
    this.#port = port;
    port.on('message', (message: Message) => void this.#receive(message, local));
  }

  call<Method extends keyof Remote & string>(
    method: Method,
    ...values: Parameters<Remote[Method]>
  ): Promise<Awaited<ReturnType<Remote[Method]>>> {
    return new Promise((resolve, reject) => {
      if (this.#end !== undefined) throw this.#end;
      const id = ++this.#lastId;
      this.#port.postMessage({ id, method, values });
      this.#pending.set(id, { resolve, reject });
    });
  }

  /** Rejects the pending calls and all later ones. */
  close(reason: Error): void {
    this.#end ??= reason;
    for (const { reject } of this.#pending.values()) reject(this.#end);
    this.#pending.clear();
  }

  async #receive(message: Message, local: object): Promise<void> {
    const { id } = message;
    if ('method' in message) {
      try {
        this.#port.postMessage({ id, result: await Reflect.get(local, message.method)(...message.values) });
      } catch (error) {
        this.#port.postMessage({ id, error, configKey: error instanceof ConfigError ? error.key : undefined });
      }
      return;
    }
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if ('result' in message) pending?.resolve(message.result as never);
    else if (message.configKey === undefined) pending?.reject(message.error);
    else pending?.reject(new ConfigError(message.configKey, (message.error as Error).message));
  }
}
