/**
 * A pure function that can run on a worker thread. Its input and output are copied with the structured clone algorithm,
 * so they must be small, plain data. Bytes travel in `TaskMemory`. An expected failure is part of the output, because
 * an error loses its class on the way between threads.
 */
export interface Task<Input, Output> {
  /** Identifies the task within its program. */
  readonly name: string;
  /** Returns the location of the thread's entry file, which passes this task to `serveTasks`. */
  readonly program: () => URL;
  /** Each lane has its own threads, so that a request never waits behind background work. */
  readonly lane: Lane;
  /** Must finish in bounded time, because the other tasks of its thread wait for it. */
  run(input: Input, memory: readonly TaskMemory[]): Output;
}

export type Lane = 'request' | 'background';

/**
 * A reusable buffer that moves to the thread with a task, and back with the result, without being copied. The move
 * invalidates all views of `bytes`. Only this class allocates buffers that move, so a buffer that belongs to other code
 * is never detached.
 */
export class TaskMemory {
  /** Empty while a task has the memory, and after a task was lost or abandoned. */
  bytes: Buffer<ArrayBuffer> = Buffer.from(new ArrayBuffer(0));

  /** Returns the first `length` bytes. A buffer that must grow keeps its first `keptBytes`, and the rest is zero. */
  reserve(length: number, keptBytes = 0): Buffer {
    if (length > this.bytes.length) {
      const kept = this.bytes.subarray(0, keptBytes);
      // Doubling keeps the cost of appending linear.
      this.bytes = Buffer.from(new ArrayBuffer(Math.max(length, 2 * keptBytes)));
      this.bytes.set(kept);
    }
    return this.bytes.subarray(0, length);
  }
}

export interface RunOptions {
  /** The caller must not use this memory until the task has settled. */
  readonly memory?: readonly TaskMemory[];
  /** Abandons the task: the promise rejects immediately with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Runs tasks outside the event loop. Tasks may complete in any order. */
export interface Workers {
  /** Rejects with `WorkerError`, or with the reason of the signal. */
  run<Input, Output>(task: Task<Input, Output>, input: Input, options?: RunOptions): Promise<Output>;
}

/** The number of unfinished tasks that a lane accepts. */
export const laneTasksMax = 256;

export type WorkerErrorCode =
  /** The task threw an error, for example because it could not allocate a buffer. */
  | 'failed'
  /** The thread exited or ran out of memory. */
  | 'died'
  /** The lane has `laneTasksMax` unfinished tasks. */
  | 'busy';

/** A task has no result, and the content of its memory is undefined. The task had no other effect. */
export class WorkerError extends Error {
  override readonly name = 'WorkerError';
  readonly code: WorkerErrorCode;

  constructor(code: WorkerErrorCode, task: string, reason: string, options?: ErrorOptions) {
    super(`the task ${task} did not complete: ${reason}`, options);
    this.code = code;
  }
}
