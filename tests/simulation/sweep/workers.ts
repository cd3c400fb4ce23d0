import { fileURLToPath } from 'node:url';
import type { RunsWithTransactions } from '../swarm/parameters.ts';
import type { RunReport } from '../swarm/run.ts';
import { type PoolOptions, runInWorkers } from './pool.ts';

export interface SeedTask {
  /** The seed. */
  readonly id: number;
  readonly transactions: RunsWithTransactions;
}

/**
 * Plays seeds in separate processes until there are no more or `onReport` stops them. A process that dies counts as a
 * failed seed.
 */
export function playInWorkers<Task extends SeedTask>(
  options: Omit<PoolOptions<Task, RunReport>, 'workerPath' | 'lost'>,
): Promise<void> {
  return runInWorkers({ ...options, workerPath: fileURLToPath(new URL('./worker.ts', import.meta.url)), lost });
}

export async function playInAnotherProcess(task: SeedTask): Promise<RunReport> {
  const waiting = [task];
  const reports: RunReport[] = [];
  await playInWorkers({
    workers: 1,
    nextTask: () => waiting.pop(),
    onReport: (report) => {
      reports.push(report);
      return false;
    },
  });
  return reports[0] as RunReport;
}

function lost({ id: seed }: SeedTask, message: string): RunReport {
  return {
    seed,
    traceHash: '',
    violation: { invariant: 'crash', message },
    simulatedMs: 0,
    events: 0,
    acked: 0,
    sent: 0,
    polled: 0,
    elections: 0,
    isrChanges: 0,
    truncations: 0,
    setAside: 0,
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
