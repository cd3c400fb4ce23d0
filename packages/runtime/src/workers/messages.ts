import { type Task, TaskMemory, WorkerError } from './task.ts';

/** The message to a thread. `buffers` is also its transfer list. */
export interface Call {
  readonly name: string;
  readonly input: unknown;
  readonly buffers: ArrayBuffer[];
}

/** The message from a thread. `buffers` is also its transfer list. */
export interface Reply {
  readonly output?: unknown;
  readonly error?: Error;
  readonly buffers: ArrayBuffer[];
}

export function callOf(name: string, input: unknown, memory: readonly TaskMemory[]): Call {
  return { name, input, buffers: takeBuffers(memory) };
}

/** Runs on the thread. Never throws. */
export function execute(task: Task<unknown, unknown>, { input, buffers }: Call): Reply {
  const memory = buffers.map(() => new TaskMemory());
  putBuffers(memory, buffers);
  try {
    const output = task.run(input, memory);
    return { output, buffers: takeBuffers(memory) };
  } catch (error) {
    return { error: error instanceof Error ? error : new Error(String(error)), buffers: takeBuffers(memory) };
  }
}

/** Gives the memory back to the caller, and returns the task's output or throws `WorkerError`. */
export function outputOf(name: string, { output, error, buffers }: Reply, memory: readonly TaskMemory[]): unknown {
  putBuffers(memory, buffers);
  if (error !== undefined) throw new WorkerError('failed', name, error.message, { cause: error });
  return output;
}

function takeBuffers(memory: readonly TaskMemory[]): ArrayBuffer[] {
  return memory.map((each) => {
    const { buffer } = each.bytes;
    each.bytes = Buffer.from(new ArrayBuffer(0));
    return buffer;
  });
}

function putBuffers(memory: readonly TaskMemory[], buffers: readonly ArrayBuffer[]): void {
  for (const [index, each] of memory.entries()) each.bytes = Buffer.from(buffers[index] as ArrayBuffer);
}
