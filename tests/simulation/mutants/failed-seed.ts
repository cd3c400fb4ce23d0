import { fileURLToPath } from 'node:url';
import type { RunReport } from '../swarm/run.ts';
import { playInAnotherProcess, playInWorkers, type SeedTask } from '../sweep/workers.ts';
import { isBrokenLine } from './wrong-line.ts';

/** By seed: the mutants of a workload play the same seeds. */
const reportsWithoutMutant = new Map<number, Promise<RunReport>>();

/** The first run that fails with the mutant. Throws if the wrong rule is not the cause. */
export async function failedSeed(
  nextSeed: () => number | undefined,
  mutant: string,
  signal: AbortSignal,
): Promise<RunReport | undefined> {
  const taskOf = (id: number): SeedTask => ({ id, transactions: 'all' });
  let last: RunReport | undefined;
  await playInWorkers({
    workers: 1,
    execArgv: ['--import', fileURLToPath(new URL('./preload.ts', import.meta.url))],
    env: { NARU_MUTANT: mutant },
    signal,
    nextTask: () => {
      const seed = nextSeed();
      return seed === undefined ? undefined : taskOf(seed);
    },
    onReport: (report) => {
      last = report;
      return report.violation === undefined;
    },
  });
  if (last?.violation === undefined) return undefined;
  const { seed, events, violation } = last;
  if (events === 0 || isBrokenLine(violation.message)) throw new Error(`seed ${seed}: ${violation.message}`);
  const without = reportsWithoutMutant.get(seed) ?? playInAnotherProcess(taskOf(seed));
  reportsWithoutMutant.set(seed, without);
  if ((await without).violation !== undefined) throw new Error(`npm run sim -- --seed ${seed} fails without a mutant`);
  return last;
}
