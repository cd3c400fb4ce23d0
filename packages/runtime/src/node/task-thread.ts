import { Worker } from 'node:worker_threads';
import type { Call, Reply } from '../workers/messages.ts';
import { WorkerError } from '../workers/task.ts';
import { clearTimeout, setTimeout } from './real-time.ts';

export interface ThreadLimits {
  /** A thread without a task exits after this time. */
  readonly idleMs: number;
  /** A task that needs a larger heap ends its thread, but not the process. */
  readonly heapMiB: number;
  /** A thread collects its dead buffers above this size. V8 alone lets them reach more than 100 MiB. */
  readonly garbageBytesMax?: number;
}

/** Tasks create only short-lived objects, and V8's default would let them fill tens of megabytes. */
const youngGenerationMiB = 4;

interface Pending {
  readonly name: string;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: WorkerError) => void;
}

/** One worker thread and the calls that it has not answered. It keeps the process alive only while it has calls. */
export class TaskThread {
  /** Rejects if the thread exits before its program is loaded. */
  readonly #ready: Promise<void>;
  readonly #worker: Worker;
  readonly #pending: Pending[] = [];
  readonly #idle: NodeJS.Timeout;
  #load = 0;
  #hasEnded = false;

  constructor(program: URL, { idleMs, heapMiB, garbageBytesMax }: ThreadLimits) {
    const resourceLimits = { maxOldGenerationSizeMb: heapMiB, maxYoungGenerationSizeMb: youngGenerationMiB };
    // The options of a process that hosts a broker, such as --import or --input-type, are not meant for this thread.
    this.#worker = new Worker(program, { resourceLimits, execArgv: [], workerData: { garbageBytesMax } });
    this.#idle = setTimeout(() => this.#endIfIdle(), idleMs).unref();
    this.#ready = new Promise((resolve, reject) => {
      const ended = (cause: Error): void => {
        this.#hasEnded = true;
        clearTimeout(this.#idle);
        reject(cause);
        for (const { name, reject } of this.#pending.splice(0)) {
          reject(new WorkerError('died', name, cause.message, { cause }));
        }
      };
      this.#worker.on('error', ended);
      this.#worker.on('exit', (status) => ended(new Error(`its thread exited with status ${status}`)));
      // Replies are matched to calls by their order, so none may be skipped.
      this.#worker.on('messageerror', (error) => {
        ended(error);
        void this.#worker.terminate();
      });
      this.#worker.on('message', (message: Reply | 'ready') => {
        if (message === 'ready') resolve();
        else this.#pending.shift()?.resolve(message);
      });
    });
  }

  /** The number of unanswered calls. */
  get load(): number {
    return this.#load;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Rejects with `WorkerError` if the call is lost. After any other error, the call was not sent and is intact. */
  async send(call: Call): Promise<Reply> {
    if (this.#load++ === 0) this.#worker.ref();
    try {
      await this.#ready;
      return await new Promise<Reply>((resolve, reject) => {
        if (this.#hasEnded) throw new WorkerError('died', call.name, 'its thread has exited');
        this.#worker.postMessage(call, call.buffers);
        this.#pending.push({ name: call.name, resolve, reject });
      });
    } finally {
      if (--this.#load === 0 && !this.#hasEnded) {
        this.#worker.unref();
        this.#idle.refresh();
      }
    }
  }

  #endIfIdle(): void {
    if (this.#load > 0) return;
    this.#hasEnded = true;
    void this.#worker.terminate();
  }
}
