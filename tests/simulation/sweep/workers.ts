import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { RunsWithTransactions } from '../swarm/parameters.ts';
import type { RunReport } from '../swarm/run.ts';

const workerPath = fileURLToPath(new URL('./worker.ts', import.meta.url));
/** Where Node keeps compiled modules. A process that finds them starts in half the time. */
const compiledPath = fileURLToPath(new URL('../../../node_modules/.cache/simulation', import.meta.url));

export interface WorkerOptions {
  readonly workers: number;
  /** The default is `some`. */
  readonly transactions?: RunsWithTransactions;
  /** Arguments for node, such as `--import …`. */
  readonly execArgv?: readonly string[];
  /** Added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /** Returns the next seed to play; undefined: no more. */
  readonly nextSeed: () => number | undefined;
  /** When aborted, the processes end, and their current seeds do not count. */
  readonly signal?: AbortSignal;
  /** Returns false to stop. */
  readonly onReport: (report: RunReport) => boolean;
}

/**
 * Plays seeds in separate processes until there are no more or `onReport` stops them. A process that dies counts as a
 * failed seed.
 */
export async function playInWorkers({
  workers,
  transactions = 'some',
  execArgv = [],
  env,
  nextSeed,
  signal,
  onReport,
}: WorkerOptions): Promise<void> {
  let enough = false;
  const one = (): Promise<void> =>
    new Promise((resolve) => {
      const child = fork(workerPath, {
        // A run allocates many short-lived objects. A larger young generation saves a tenth of the time.
        execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=32', ...execArgv],
        env: { NODE_COMPILE_CACHE: compiledPath, ...process.env, ...env },
        stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
      });
      const errors: Buffer[] = [];
      child.stderr?.on('data', (bytes: Buffer) => errors.push(bytes));
      let seed: number | undefined;
      const next = (): void => {
        seed = enough || signal?.aborted ? undefined : nextSeed();
        if (seed === undefined) child.disconnect();
        else child.send([seed, transactions]);
      };
      child.on('message', (report: RunReport) => {
        enough ||= !onReport(report);
        next();
      });
      child.on('exit', () => {
        if (seed === undefined || signal?.aborted) return resolve();
        enough ||= !onReport(lost(seed, Buffer.concat(errors).toString()));
        // A new process plays the remaining seeds.
        void (enough ? undefined : one())?.then(resolve);
        if (enough) resolve();
      });
      stopWithParent(child, signal);
      next();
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

function lost(seed: number, errors: string): RunReport {
  return {
    seed,
    traceHash: '',
    violation: { invariant: 'crash', message: `the worker process ended: ${errors.slice(-2_000)}` },
    simulatedMs: 0,
    events: 0,
    acked: 0,
    sent: 0,
    polled: 0,
    elections: 0,
    isrChanges: 0,
    truncations: 0,
    coordinatorTerms: 0,
    generations: 0,
    epochs: 0,
    protocolChanges: 0,
    commits: 0,
    cleaned: 0,
    registers: 0,
    denied: 0,
    transactions: 0,
    faults: {},
    recoveredMs: -1,
  };
}
