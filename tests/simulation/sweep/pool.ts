import { type ChildProcess, fork, type Serializable } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';

/** The directory of Node's compile cache, which halves the start time of a worker. */
export const compiledPath = fileURLToPath(new URL('../../../node_modules/.cache/simulation', import.meta.url));

export interface PoolOptions<Task, Report> {
  /** A module that calls `serveTasks`. */
  readonly workerPath: string;
  readonly workers: number;
  /** Arguments for node, such as `--import …`. */
  readonly execArgv?: readonly string[];
  /** Added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /** Returns undefined when there are no more tasks. */
  readonly nextTask: () => Task | undefined;
  /** When this signal aborts, the processes exit and their current tasks are not counted. */
  readonly signal?: AbortSignal;
  /** Returns false to stop. */
  readonly onReport: (report: Report, task: Task) => boolean;
  /** The report of a task whose process died. */
  readonly lost: (task: Task, message: string) => Report;
}

/** Runs tasks in separate processes until there are no more or `onReport` stops them. */
export async function runInWorkers<Task extends Serializable, Report>(
  options: PoolOptions<Task, Report>,
): Promise<void> {
  const { workerPath, workers, execArgv = [], env, nextTask, signal, onReport, lost } = options;
  let enough = false;
  const take = (): Task | undefined => (enough || signal?.aborted ? undefined : nextTask());
  const one = (): Promise<void> =>
    new Promise((resolve) => {
      let task = take();
      if (task === undefined) return resolve();
      const child = fork(workerPath, {
        // A run allocates many short-lived objects. A larger young generation saves a tenth of the time.
        execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=32', ...execArgv],
        env: { NODE_COMPILE_CACHE: compiledPath, ...process.env, ...env },
        stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
      });
      const errors: Buffer[] = [];
      child.stderr?.on('data', (bytes: Buffer) => errors.push(bytes));
      child.on('message', (report) => {
        enough ||= !onReport(report as Report, task as Task);
        task = take();
        if (task === undefined) child.disconnect();
        else child.send(task);
      });
      child.on('exit', () => {
        if (task === undefined || signal?.aborted) return resolve();
        const message = `the worker process ended: ${Buffer.concat(errors).toString().slice(-2_000)}`;
        enough ||= !onReport(lost(task, message), task);
        // A new process runs the remaining tasks.
        void (enough ? undefined : one())?.then(resolve);
        if (enough) resolve();
      });
      stopWithParent(child, signal);
      child.send(task);
    });
  await Promise.all(Array.from({ length: workers }, one));
}

function stopWithParent(child: ChildProcess, signal: AbortSignal | undefined): void {
  const stop = (): void => {
    child.kill();
  };
  process.once('exit', stop);
  signal?.addEventListener('abort', stop);
  child.once('exit', () => {
    process.off('exit', stop);
    signal?.removeEventListener('abort', stop);
  });
}

/** Makes this process a worker, which runs one task after the other as its parent requests. */
export function serveTasks<Task>(run: (task: Task) => Promise<unknown>, cpuSecondsMax = 300): void {
  const watchdog = new Worker(new URL('./watchdog.ts', import.meta.url), { workerData: cpuSecondsMax, execArgv: [] });
  watchdog.unref();
  // Thousands of connections break in a run. Collecting a stack for each error would be wasted; a replay shows them.
  Error.stackTraceLimit = 0;
  process.on('message', (task) => {
    watchdog.postMessage('a task begins');
    void run(task as Task).then((report) => process.send?.(report));
  });
  process.on('disconnect', () => process.exit());
  // Ctrl-C reaches the whole process group. The parent decides what to do.
  process.on('SIGINT', () => {});
}
