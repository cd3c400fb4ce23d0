import { Worker as NodeWorker } from 'node:worker_threads';
import { ConfigError } from '@naru/client';
import type { Settings } from '../application/settings.ts';
import type { Metric } from '../metrics/metric.ts';
import type { Query, QueryResult } from '../queries/query.ts';
import type { ThreadContext } from '../worker/thread-context.ts';
import { type Call, type ThreadMessage, type ThreadStart, unpackError } from './messages.ts';
import type { StreamThread } from './stream-thread.ts';
import { threadProgram } from './thread-main.ts';

/** Starts a worker thread and forwards calls to it. */
export class RemoteThread implements StreamThread {
  readonly #context: ThreadContext;
  readonly #worker: NodeWorker;
  readonly #calls = new Map<number, { resolve(result: unknown): void; reject(error: unknown): void }>();
  #lastId = 0;
  #end: { readonly error: unknown } | undefined;

  constructor(module: URL, context: ThreadContext) {
    const { settings, thread, directory, lifetime } = context;
    const start: ThreadStart = {
      module: module.href,
      settings: forThreads(settings),
      thread,
      directory: directory.shared,
      closing: lifetime.share(),
    };
    this.#context = context;
    this.#worker = new NodeWorker(threadProgram, { eval: true, workerData: { naruStreams: start } })
      .on('message', (message) => this.#onMessage(message))
      .on('error', (error) => this.#onEnd(error))
      .on('exit', (status) => this.#onEnd(new Error(`the thread ${thread} has exited with status ${status}`)));
  }

  run(): Promise<void> {
    return this.#call('run');
  }

  stop(timeoutMs: number): Promise<void> {
    return this.#ask(undefined, 'stop', timeoutMs);
  }

  async close(stopsApplication: boolean): Promise<void> {
    await this.#ask(undefined, 'close', stopsApplication).finally(() => this.#worker.terminate());
  }

  query(taskId: string, query: Query): Promise<QueryResult | undefined> {
    return this.#ask(undefined, 'query', taskId, query);
  }

  metrics(): Promise<Metric[]> {
    return this.#ask([], 'metrics');
  }

  /** Only `run` reports that the thread has died. */
  #ask<T>(withoutThread: T, method: Call['method'], ...argv: readonly unknown[]): Promise<T> {
    return this.#call<T>(method, argv).catch((error) =>
      this.#end === undefined ? Promise.reject(error) : withoutThread,
    );
  }

  #call<T>(method: Call['method'], argv: readonly unknown[] = []): Promise<T> {
    if (this.#end !== undefined) return Promise.reject(this.#end.error);
    return new Promise((resolve, reject) => {
      const call: Call = { id: ++this.#lastId, method, argv };
      this.#calls.set(call.id, { resolve, reject });
      this.#worker.postMessage(call);
    });
  }

  #onMessage(message: ThreadMessage): void {
    const { logger, onStatus, onRestore } = this.#context;
    if (message.kind === 'status') onStatus(message.status);
    else if (message.kind === 'restore') onRestore(message.progress);
    else if (message.kind === 'log')
      logger[message.level]({ ...message.fields, err: message.err && unpackError(message.err) }, message.message);
    else {
      const call = this.#calls.get(message.id);
      this.#calls.delete(message.id);
      if (message.kind === 'result') call?.resolve(message.result);
      else call?.reject(unpackError(message.error));
    }
  }

  #onEnd(error: unknown): void {
    this.#end ??= { error };
    for (const { reject } of this.#calls.values()) reject(error);
    this.#calls.clear();
  }
}

/** Returns the settings that are sent to worker threads. Throws if one of them contains a function. */
export function forThreads({ onError: _, client: { logger: __, ...client }, ...own }: Settings): Settings {
  for (const [name, value] of Object.entries({ ...own, ...client })) {
    try {
      structuredClone(value);
    } catch {
      throw new ConfigError(
        `'${name}' contains a function, which cannot be sent to threads: export it from the topology's module`,
      );
    }
  }
  return { ...own, client };
}
