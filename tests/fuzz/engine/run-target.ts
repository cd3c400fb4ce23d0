import { Worker } from 'node:worker_threads';
import type { WrongLine } from '../../simulation/mutants/wrong-line.ts';
import { CurrentInput } from './current-input.ts';
import type { Progress, Task } from './worker.ts';

/** An input that uses more CPU time than this is interrupted. */
const hangMs = 10_000;
const watchMs = 500;
const heapMegabytesMax = 512;
const inputBytesMax = 1_048_576;

export interface RunOptions {
  readonly name: string;
  readonly seed: number;
  readonly ms: number;
  readonly inputsMax?: number;
  readonly isTimed: boolean;
  readonly mutant?: WrongLine | undefined;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: Progress) => void;
}

/** Searches for faults of one target, in a thread that may hang or run out of memory. */
export async function runTarget(options: RunOptions): Promise<Progress> {
  const { name, seed, ms, inputsMax = Infinity, isTimed, mutant, signal, onProgress } = options;
  const current = new CurrentInput(inputBytesMax);
  const task: Task = { name, seed, ms, inputsMax, isTimed, memory: current.memory, mutant };
  const worker = new Worker(new URL('worker.ts', import.meta.url), {
    workerData: task,
    resourceLimits: { maxOldGenerationSizeMb: heapMegabytesMax },
  });
  let latest: Progress = { runs: 0, accepted: 0, regions: 0, isDone: false, furtherInputs: [] };
  const stopped = (fault: string): Progress => ({
    ...latest,
    runs: current.count,
    finding: { input: current.input, fault },
  });
  let stopWatching = (): void => {};
  const result = await new Promise<Progress>((resolve, reject) => {
    stopWatching = watch(current, () => resolve(stopped(`takes more than ${hangMs} ms`)));
    signal.addEventListener('abort', () => resolve({ ...latest, isDone: false }), { once: true });
    worker.on('message', (progress: Progress) => {
      latest = progress;
      onProgress(progress);
      if (progress.isDone) resolve(progress);
    });
    worker.on('error', (error: NodeJS.ErrnoException) => {
      if (current.count === 0) reject(error);
      else if (error.code === 'ERR_WORKER_OUT_OF_MEMORY') resolve(stopped(`takes more than ${heapMegabytesMax} MiB`));
      else resolve(stopped(error.stack ?? String(error)));
    });
  });
  stopWatching();
  await worker.terminate();
  return result;
}

/** Calls `onHang` when one input takes too long. */
function watch(current: CurrentInput, onHang: () => void): () => void {
  let count = 0;
  let sinceMs = processorMs();
  const timer = setInterval(() => {
    if (current.count === 0 || current.count !== count) sinceMs = processorMs();
    count = current.count;
    if (processorMs() - sinceMs > hangMs) onHang();
  }, watchMs);
  return () => clearInterval(timer);
}

/** The CPU time of the whole process, whose main thread only waits for the worker. */
function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
