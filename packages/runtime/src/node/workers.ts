import { availableParallelism } from 'node:os';
import { Lanes } from '../workers/lanes.ts';
import { type Call, execute, type Reply } from '../workers/messages.ts';
import { type Lane, type Task, WorkerError, type Workers } from '../workers/task.ts';
import { monotonicMs, setImmediate } from './real-time.ts';
import { TaskThread, type ThreadLimits } from './task-thread.ts';

export interface PoolOptions extends ThreadLimits {
  /** The maximum number of threads of one lane. */
  readonly threadsMax: number;
  /** Called when a thread could not be started. */
  readonly onStartFailure: (error: Error) => void;
}

/** After a thread could not be started, no other thread is started for this time. */
const startBackoffMs = 60_000;

/**
 * The threads of one lane of one program. A thread is started when all others are busy. If the process cannot start
 * one, for example because it has no free file descriptor, the tasks run on the event loop: that is slow, but correct.
 */
class ThreadPool {
  readonly #options: () => PoolOptions;
  #threads: TaskThread[] = [];
  #startsFromMs = 0;

  constructor(options: () => PoolOptions) {
    this.#options = options;
  }

  async deliver(task: Task<unknown, unknown>, call: Call): Promise<Reply> {
    try {
      const thread = this.#threadFor(task);
      if (thread !== undefined) return await thread.send(call);
    } catch (error) {
      if (error instanceof WorkerError || (error as Error).name === 'DataCloneError') throw error;
      if (this.#mayStart) this.#options().onStartFailure(error as Error);
      this.#startsFromMs = monotonicMs() + startBackoffMs;
    }
    await new Promise((resolve) => setImmediate(resolve));
    return execute(task, call);
  }

  get #mayStart(): boolean {
    return monotonicMs() >= this.#startsFromMs;
  }

  /** Prefers the oldest of the least loaded threads, so that the others become idle and exit. */
  #threadFor(task: Task<unknown, unknown>): TaskThread | undefined {
    this.#threads = this.#threads.filter((thread) => !thread.hasEnded);
    const options = this.#options();
    let best: TaskThread | undefined;
    for (const thread of this.#threads.slice(0, options.threadsMax))
      if (best === undefined || thread.load < best.load) best = thread;
    if (best?.load === 0 || this.#threads.length >= options.threadsMax || !this.#mayStart) return best;
    const started = new TaskThread(task.program(), options);
    this.#threads.push(started);
    return started;
  }
}

/** A request waits for the start of a thread, so its lane keeps threads longer. */
const idleMsOf: Readonly<Record<Lane, number>> = { request: 60_000, background: 5_000 };

/** A thread with its largest batch and its garbage. */
const threadBytes = 48 * 1_048_576;
/** The event loop cannot supply more threads with work. */
const ampleThreads = 4;
let affordableThreads = ampleThreads;

/** Fits the pools into this memory. Surplus threads receive no more tasks, and exit. */
export function limitThreadMemory(bytes: number): void {
  affordableThreads = Math.min(ampleThreads, Math.floor(bytes / threadBytes));
}

/** Creates workers whose threads start on first use and exit when they are idle. */
export function createNodeWorkers(options: Partial<PoolOptions> = {}): Workers {
  const pools: Record<Lane, Map<() => URL, ThreadPool>> = { request: new Map(), background: new Map() };
  const coresCount = availableParallelism();
  const createPool = (lane: Lane): ThreadPool =>
    new ThreadPool(() => ({
      // One core is left to the event loop.
      threadsMax: Math.max(1, Math.min(affordableThreads, coresCount - 1)),
      ...(affordableThreads < ampleThreads && { garbageBytesMax: threadBytes / 4 }),
      idleMs: idleMsOf[lane],
      heapMiB: 1_024,
      onStartFailure: ({ message }) =>
        process.emitWarning(`Naru could not start a worker thread, and uses the event loop instead: ${message}`),
      ...options,
    }));
  return new Lanes((task, call) => {
    const pool = pools[task.lane].get(task.program) ?? createPool(task.lane);
    pools[task.lane].set(task.program, pool);
    return pool.deliver(task, call);
  });
}

/** All runtimes of a process share these threads. */
export const nodeWorkers: Workers = /* @__PURE__ */ createNodeWorkers();
